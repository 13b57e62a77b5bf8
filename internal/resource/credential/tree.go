package credential

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The tables have field names in lowercase and without underscores, because Envoy accepts two spellings.
var (
	// valueFields contain the value of the enclosing field, and say how it is matched.
	valueFields = map[string]Kind{
		"value": Exact, "values": wildcard, "notvalues": wildcard, "headervalue": Exact, "rawvalue": Exact, "defaultvalue": Exact,
		"literal": Exact, "inlinestring": Exact, "inlinebytes": Exact, "stringmatch": Exact, "exact": Exact, "exactmatch": Exact,
		"prefix": Prefix, "prefixmatch": Prefix, "suffix": Suffix, "suffixmatch": Suffix, "contains": Contains, "containsmatch": Contains,
		"regex": Regex, "saferegex": Regex, "saferegexmatch": Regex,
	}
	// typeKinds are the match types of the Gateway API.
	typeKinds = map[string]Kind{"RegularExpression": Regex, "PathPrefix": Prefix}
	// headerMaps have the names of headers, parameters, tags or variables as keys.
	headerMaps = strings.Fields(`headers withoutheaders queryparams set add customtags tagoverrides environmentvariables`)
	// configHeaderMaps are the same in a proxy or mesh configuration.
	configHeaderMaps = strings.Fields(`proxymetadata includeadditionalheadersincheck`)
	// pathFields have a path or a condition on one.
	pathFields = strings.Fields(`uri path paths notpaths urlpath uriregexrewrite regexrewrite prefixrewrite
		replacefullpath replaceprefixmatch`)
	// negations invert the condition of a policy.
	negations = strings.Fields(`notvalues notid notrule`)
	// identifierFields select resources, so a mask would change the mesh.
	identifierFields = strings.Fields(`labels matchlabels sourcelabels selector workloadselector annotations hosts gateways hostnames`)
	// privateKeyFields are the secret members of a JSON Web Key (RFC 7518, section 6).
	privateKeyFields = strings.Fields(`k d p q dp dq qi`)

	conditionKey = regexp.MustCompile(`^(request\.headers|request\.auth\.claims|experimental\.).*\[([^\]]+)\]$`)
	quantity     = regexp.MustCompile(`^[\d.]+s?$`)
	base64URL    = regexp.MustCompile(`^([\w-]+)=*$`)
)

// place is what the enclosing fields say about a value.
type place struct {
	level level
	// name is set for the value of a header, parameter or claim.
	name string
	kind Kind
	// isOpaque marks the settings of a plugin. The analysis does not read them, so a doubtful value is masked.
	isOpaque bool
	isPath   bool
	purpose  purpose
	// denies is set if a policy rejects the requests that have the value.
	denies bool
	// parent is the enclosing field, as the tables spell it.
	parent string
}

// JSON masks a resource or its spec. It returns nil if nothing changes.
func (m *Masker) JSON(text []byte) []byte {
	tree, err := decode(text)
	if err != nil {
		return nil
	}
	before := m.edits
	tree = m.node(tree, place{})
	if m.edits == before {
		return nil
	}
	masked, _ := json.Marshal(tree) // it came from JSON
	return masked
}

// MightBeIn is a fast test for a header or parameter. If it is false, JSON leaves the value as it is.
func MightBeIn(name, value string) bool {
	if isDistinctive(value) { // a policy can require it
		return true
	}
	return len(value) >= minLength && (len(value) >= minRandom || strings.ContainsAny(value, ":= ") || headerLevel(name) > unnamed)
}

func decode(text []byte) (tree any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&tree)
	return tree, err
}

func (m *Masker) node(value any, at place) any {
	switch v := value.(type) {
	case string:
		return m.leaf(v, at)
	case []any:
		for i := range v {
			v[i] = m.node(v[i], at)
		}
	case map[string]any:
		m.object(v, at)
	}
	return value
}

func (m *Masker) object(fields map[string]any, at place) {
	if fields["kty"] != nil {
		m.webKey(fields)
		return
	}
	if action, isText := fields["action"].(string); isText {
		at.denies = action != "ALLOW"
	}
	at.denies = at.denies != (fields["invert_match"] == true || fields["invertMatch"] == true)
	pair, isPair := pairOf(fields, at)
	if at.name != "" && !m.isFormat19() { // a tag that reads a header or variable has two names
		pair.level = max(pair.level, at.level)
	}
	if isPair && at.isSentToProvider(pair.name) && !m.isFormat19() {
		pair.level = certain
	}
	typeName, _ := fields["type"].(string)
	for _, field := range slices.Collect(maps.Keys(fields)) {
		inner := at.child(field)
		kind, isValue := valueFields[inner.parent]
		switch {
		case slices.Contains(identifierFields, inner.parent) && !at.isOpaque && at.parent != "logformat":
			m.annotations(fields[field])
			continue
		case isPair && (field == "key" || field == "name"):
			inner.level = public
		case isPair && isValue && inner.parent != "prefix": // next to a name, that is the prefix of a JWT
			inner.level, inner.name, inner.kind = pair.level, pair.name, kind
			inner.purpose = pair.purpose
		}
		if isValue {
			inner.kind = cmp.Or(typeKinds[typeName], inner.kind)
		}
		value := m.node(fields[field], inner)
		if at.isOpaque && at.level > described && isRandom(field) { // a table of keys
			delete(fields, field)
			field = m.mask(field)
		}
		fields[field] = value
	}
}

// annotations masks only the proxy configuration.
func (m *Masker) annotations(value any) {
	entries, _ := value.(map[string]any)
	if config, isText := entries[ProxyConfigAnnotation].(string); isText {
		entries[ProxyConfigAnnotation] = m.Variable("", config)
	}
}

func spellingOf(field string) string { return strings.ToLower(strings.ReplaceAll(field, "_", "")) }

func isCertificateField(spelling string) bool {
	return spelling == "pem" || spelling == "cacertificatespem"
}

// purposeOf returns the purpose of the headers in a field.
func (at place) purposeOf(spelling string) purpose {
	switch spelling {
	case "match", "matches":
		return selects
	case "when", "principals", "permissions", "extensionproviders":
		return grants
	case "includeadditionalheadersincheck", "logformat":
		return carries
	}
	return at.purpose
}

// child returns the place of a field.
func (at place) child(field string) place {
	spelling := spellingOf(field)
	inner := place{parent: spelling, isOpaque: at.isOpaque || spelling == "pluginconfig" || spelling == "configuration"}
	inner.isPath = at.isPath || slices.Contains(pathFields, spelling) || at.parent == "match" && isPathMatch(spelling)
	inner.purpose = at.purposeOf(spelling)
	inner.denies = at.denies != slices.Contains(negations, spelling)
	kind, isValue := valueFields[spelling]
	own := levelOf(field)
	isMetadata := strings.HasPrefix(field, "ISTIO_META") && (at.parent == "proxymetadata" || at.parent == "environmentvariables")
	isNamed := isHeaderMap(at.parent) && at.name == "" && !isValue && !isHeaderField(spelling)
	switch {
	case at.parent == "metadata", isMetadata:
		if own > unnamed { // as in Masker.metadata
			inner.level = own
		}
	case isNamed, at.parent == "queryparams" && field == "key":
		inner.level, inner.name = headerLevel(field), field
	case isValue, at.parent == "credentials" && field == "key", at.name != "" && (field == "header" || field == "environment"):
		inner.level, inner.name, inner.kind = at.level, at.name, kind
	case inner.isOpaque && own < unnamed:
		inner.level = own
	case inner.isOpaque:
		inner.level = max(own, at.level)
	case own == certain, isCertificateField(spelling):
		inner.level = certain
	}
	return inner
}

// isPathMatch recognizes the fields of Envoy's RouteMatch.
func isPathMatch(spelling string) bool { return spelling == "prefix" || spelling == "saferegex" }

func isHeaderMap(spelling string) bool {
	return slices.Contains(headerMaps, spelling) || slices.Contains(configHeaderMaps, spelling)
}

// isHeaderField recognizes the structure around header values, where a field such as "headers" is not a map by name.
func isHeaderField(field string) bool {
	return slices.Contains([]string{"request", "response", "key", "name", "header", "type", "appendaction"}, field)
}

// pairOf returns the place of the value in an object such as {name: authorization, value: …}.
func pairOf(fields map[string]any, at place) (pair place, isPair bool) {
	for _, field := range []string{"key", "name", "headerName", "header_name"} {
		if name, isText := fields[field].(string); isText && pair.name == "" {
			pair.name = name
		}
	}
	for field, value := range fields {
		_, isValue := valueFields[spellingOf(field)]
		isPair = isPair || isValue && value != nil && pair.name != ""
	}
	if !isPair {
		return pair, false
	}
	condition := conditionKey.FindStringSubmatch(pair.name)
	if condition != nil {
		pair.name = condition[2]
	}
	pair.level = headerLevel(pair.name)
	pair.purpose = at.purpose
	isHeaderCondition := condition != nil && condition[1] == "request.headers"
	switch {
	case at.isOpaque:
		pair.level = max(pair.level, at.level)
	case at.parent == "when" && !isHeaderCondition && (condition == nil || pair.level <= unnamed):
		pair.level = public // an identity or address
	case at.parent == "when" && !isHeaderCondition:
		pair.purpose = carries // a client cannot choose a claim
	}
	return pair, true
}

func (m *Masker) webKey(fields map[string]any) {
	for _, name := range privateKeyFields {
		if text, isText := fields[name].(string); isText {
			fields[name] = replaceGroups(base64URL, text, func(groups []string) string { return m.mask(groups[1]) })
		}
	}
}

func (m *Masker) leaf(text string, at place) string {
	if slices.Contains([]string{"inlinebytes", "rawvalue", "bytes"}, at.parent) {
		return m.encoded(text, at)
	}
	m.purpose = at.purpose
	if at.name == "" || at.purpose == grants && at.denies || m.isFormat19() {
		m.purpose = carries
	}
	at.level = m.adjust(at.name, text, at.level)
	isSetting := at.name == "" && !at.isOpaque
	switch {
	case at.kind == Regex:
		text = maskLiterals(text, func(literal string) string { return m.value(literal, at.level) })
	case at.kind == wildcard:
		text = m.wildcard(text, at.level)
	case isSetting && quantity.MatchString(text): // Envoy accepts max_tokens as a string
	case at.parent == "expression":
		text = m.script(text)
	case at.parent == "url" && !strings.Contains(text, "://") && strings.Contains(text, "/"): // a WasmPlugin's URL needs no scheme
		text = strings.TrimPrefix(m.urls("://"+text, at.isOpaque), "://")
	default:
		text = m.text(text, at.isOpaque)
		isDocument := strings.Contains(text, "\n") && at.name == "" && (at.level < certain || HasMask(text))
		if at.level > public && !isDocument {
			text = m.value(text, at.level)
		}
		isProviderPath := at.purpose == grants && (at.parent == "path" || at.parent == "pathprefix")
		if (at.isOpaque || isProviderPath) && strings.HasPrefix(text, "/") {
			text = m.segments(text)
		}
	}
	if m.purpose == grants {
		m.noteGrants(text)
	}
	m.purpose = carries
	text = m.pathsIn(text, at)
	m.uses.add(at.name, Pattern{Kind: at.kind, Text: text})
	return text
}

// encoded masks bytes, which JSON has in base64.
func (m *Masker) encoded(text string, at place) string {
	decoded, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return text
	}
	plain := string(decoded)
	masked := plain
	if utf8.Valid(decoded) {
		at.parent = ""
		masked = m.leaf(plain, at)
	} else if at.level == certain && m.canMask(plain) {
		masked = maskOf(plain, len(plain))
	}
	if masked == plain {
		return text
	}
	return m.record(base64.StdEncoding.EncodeToString([]byte(masked)), text)
}
