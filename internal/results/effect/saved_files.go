package effect

import "github.com/mesh-audit/mesh-audit/audit/result"

// SaveAgainCode marks the gap of SaveAgain.
const SaveAgainCode result.GapCode = "saved-by-same-version"

// SaveAgain returns the assumption behind a difference from a snapshot file or saved report. It blocks no check.
func SaveAgain(file string) result.Gap {
	return Problem("%s is assumed to be from this version of mesh-audit. Other versions can read and predict a mesh differently.", file).
		Next("%s", SaveAgainStep(file)).
		Describe(result.Gap{Kind: result.Assumed, Code: SaveAgainCode})
}

// SaveAgainStep is the remedy for a file from another release.
func SaveAgainStep(file string) string {
	return "If another version of mesh-audit saved " + file + ", save it again with this version."
}
