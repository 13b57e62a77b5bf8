// Package release tests the installation methods, the GitHub Action and the generated CI jobs. Run it with make dist-check.
package release
