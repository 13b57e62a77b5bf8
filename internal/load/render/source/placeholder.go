package source

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
)

var wordSeparator = regexp.MustCompile(`[^a-z0-9]+`)

// Placeholder returns a stable value for an unknown variable. Its form follows the name, so that it passes validation.
// Addresses are in the range that RFC 2544 reserves for tests.
func Placeholder(name string) string {
	hash, words := crc32.ChecksumIEEE([]byte(name)), wordSeparator.Split(strings.ToLower(name), -1)
	label := "var-" + strings.Join(words, "-")
	label = strings.TrimRight(label[:min(len(label), 40)], "-")
	for _, word := range slices.Backward(words) {
		switch word {
		case "ip", "ips", "ipv4", "vip", "addr", "address":
			return fmt.Sprintf("198.18.%d.%d", hash>>8%256, hash%254+1)
		case "cidr", "subnet":
			return fmt.Sprintf("198.19.%d.0/24", hash%256)
		case "port":
			return fmt.Sprint(PlaceholderNumber(name))
		case "replicas", "count":
			return "1"
		case "host", "hostname", "fqdn", "dns", "zone", "tld", "url":
			return label + ".invalid"
		}
	}
	if strings.Contains(strings.ToLower(name), "domain") {
		return label + ".invalid"
	}
	return label
}

// PlaceholderNumber returns a stable number for a name. It is valid as a port, and as a node port.
func PlaceholderNumber(name string) int { return 30000 + int(crc32.ChecksumIEEE([]byte(name))%2768) }
