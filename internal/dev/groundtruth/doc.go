// Package groundtruth tests diff and suggest on generated meshes whose true requests are known.
//
// The tests derive the metrics, and the effect of each edit, from their own small model of Istio.
// They must not use the product's model or its rules of evidence.
// TestCombinations needs no model, because it checks only invariants.
package groundtruth
