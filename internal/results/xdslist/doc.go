// Package xdslist searches and compares the sorted lists of a prediction: xDS resources, their parts and input objects.
//
// Each scope has complete lists that point to shared resources. A reader that visits every element is therefore correct, but its
// cost is namespaces times services. If that shows in a profile, use Segments or PartSegments for sums, Convert for derived lists,
// Filter for searches, Pairs or Comparer for comparisons, and DeltaOf or Seen for indexes. They recognize shared elements by their
// addresses, and skip short lists unless a test calls meshtest.ShareShortLists. Similarly, calls.References tells package reach for
// which hosts a sidecar differs from a similar one.
package xdslist
