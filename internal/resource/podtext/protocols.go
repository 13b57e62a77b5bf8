package podtext

import (
	"cmp"
	"regexp"
	"strings"
)

// Protocol is what a URL proves about the client's connections.
type Protocol int

// The protocols that proxies treat differently.
const (
	UnknownProtocol Protocol = iota
	PlainHTTP                // including gRPC
	WebSocket                // without TLS
	Opaque                   // TLS, or any protocol other than HTTP
)

// opaquePorts has the default port of each scheme that is known not to be plaintext HTTP, or 0 if it has none.
// An unlisted scheme proves nothing: lb://, h2c:// and jdbc:trino:// all use HTTP.
var opaquePorts = map[string]int{
	"amqp": 5672, "amqps": 5671, "pyamqp": 5672, "mqtt": 1883, "mqtts": 8883, "stomp": 61613, "nats": 4222, "pulsar": 6650,
	"kafka": 9092, "plaintext": 9092, "sasl_plaintext": 9092, "sasl_ssl": 0, "zookeeper": 2181, "zk": 2181,
	"redis": 6379, "rediss": 6379, "valkey": 6379, "sentinel": 26379, "memcache": 11211, "memcached": 11211,
	"postgres": 5432, "postgresql": 5432, "mysql": 3306, "mysql2": 3306, "mariadb": 3306, "sqlserver": 1433, "mssql": 1433, "oracle": 1521,
	"mongodb": 27017, "cassandra": 9042, "bolt": 7687, "neo4j": 7687, "thrift": 0, "dubbo": 20880,
	"ldap": 389, "ldaps": 636, "smtp": 25, "smtps": 465, "imap": 143, "imaps": 993, "ftp": 21, "sftp": 22, "ssh": 22,
	"tcp": 0, "tls": 0, "ssl": 0, "grpcs": 0,
}

// dockerPort serves HTTP, although DOCKER_HOST names it with tcp://.
const dockerPort = 2375

// knownScheme returns the value for Address.URLScheme. Any other word before "://" could be part of a credential.
func knownScheme(scheme string) string {
	scheme, driver, _ := strings.Cut(scheme, "+") // as in postgresql+asyncpg
	_, isOpaque := opaquePorts[scheme]
	if scheme == "ws" || isOpaque && schemes[driver] != "http" {
		return strings.Clone(scheme)
	}
	return ""
}

// DefaultPort returns the port that a URL implies for a scheme other than plaintext HTTP, or 0.
func (a Address) DefaultPort() int { return opaquePorts[a.URLScheme] }

// PossiblePorts returns the ports that the client of an address might use, starting with the most likely. 0 stands for any.
func (a Address) PossiblePorts() []int {
	if a.Port == 0 && a.URLScheme == "smtp" {
		return mailPorts
	}
	return []int{cmp.Or(a.Port, a.DefaultPort())}
}

// mailPorts are the defaults of different libraries for smtp:// (RFC 5321, RFC 6409 and RFC 8314).
var mailPorts = []int{25, 587, 465}

// selectsPort matches the variants of a scheme, and the parameters of a URL, that can replace the scheme's default port.
var selectsPort = regexp.MustCompile(`\+(ssl|tls|sentinel|srv)://|[?&;](port|portnumber|instancename)=`)

// restOfLine returns a word of a text, and what follows it on its line.
func restOfLine(text, word string) string {
	_, after, _ := strings.Cut(text, word)
	rest, _, _ := strings.Cut(after, "\n")
	return word + rest
}

// ProtocolOn returns the protocol that the client of an address uses on one port of its host.
func (a Address) ProtocolOn(port int) Protocol {
	usualPort, isOpaque := opaquePorts[a.URLScheme]
	switch {
	case port != cmp.Or(a.Port, usualPort), a.URLScheme == "tcp" && port == dockerPort:
		return UnknownProtocol
	case a.URLScheme == "ws":
		return WebSocket
	case isOpaque, a.Scheme == "https":
		return Opaque
	case a.Scheme == "http", a.Scheme == "grpc":
		return PlainHTTP
	}
	return UnknownProtocol
}
