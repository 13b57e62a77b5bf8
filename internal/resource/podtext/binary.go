package podtext

import (
	"bytes"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// TextOf returns the data of a ConfigMap, and the text files in its binaryData. kubectl and Kustomize
// store every file there that is not UTF-8, such as Java properties in ISO 8859-1.
func TextOf(configMap *corev1.ConfigMap) map[string]string {
	if len(configMap.BinaryData) == 0 {
		return configMap.Data
	}
	data := map[string]string{}
	maps.Copy(data, configMap.Data)
	for key, content := range configMap.BinaryData {
		text, err := userfile.Decode(content)
		if err == nil && !bytes.ContainsFunc(text, isBinary) {
			// Addresses are ASCII, which all 8-bit encodings of configuration files share.
			data[key] = string(bytes.ToValidUTF8(text, []byte("\uFFFD")))
		}
	}
	return data
}

// isBinary accepts white space, the end-of-file mark of DOS, and the escape of ISO 2022.
func isBinary(r rune) bool {
	return r < ' ' && (r < '\t' || r > '\r') && r != 0x1a && r != 0x1b
}
