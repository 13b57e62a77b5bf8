// Package selfcheck tests the repository itself: its imports, links, CI script and list of modeled rules.
package selfcheck
