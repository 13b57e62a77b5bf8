package htmlreport

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Link is the access of a group of clients to one destination.
type Link struct {
	Target   string   `json:"target"`
	Clients  string   `json:"clients"`
	Access   string   `json:"access"` // all, some or unknown
	Allowed  string   `json:"allowed"`
	TLS      string   `json:"tls"`
	Path     []string `json:"path,omitempty"`
	Policies []string `json:"policies,omitempty"`
	Change   string   `json:"change,omitempty"` // in a diff: lost, narrowed or gained; Allowed then describes the change

	// In the graph, an edge leads from each source to the target, through the gateway if there is one.
	Sources []string `json:"sources,omitempty"`
	Gateway string   `json:"gateway,omitempty"`
	// In the matrix, the link belongs to one column. Without a Row, it belongs to the namespace of each member.
	Row     string   `json:"-"`
	Column  string   `json:"-"`
	Members []string `json:"members,omitempty"` // the clients as NAMESPACE/NAME; only the graph lists them
}

// AccessMatrix counts the destinations that the clients of each namespace can reach in each other namespace.
type AccessMatrix struct {
	Rows    []string     `json:"rows"`
	Columns []string     `json:"columns"`
	Cells   []AccessCell `json:"cells"`
	Links   []Link       `json:"links"` // that the cells refer to by index
}

// AccessCell is a nonempty cell.
type AccessCell struct {
	Row     int   `json:"row"`
	Column  int   `json:"column"`
	Targets int   `json:"targets"`
	Links   []int `json:"links"`   // the first few
	Omitted int   `json:"omitted"` // the number of other links

	lastTarget string
}

// Limits that keep the charts readable and the page small.
const (
	maxGraphEdges = 70
	maxMatrixSide = 60
	maxCellLinks  = 25
)

// AccessMap returns a section with a graph of the links, or with a matrix if they are too many. Links to one target must be adjacent.
func AccessMap(links []Link) Section {
	switch edges := countEdges(links); {
	case edges == 0:
		return Section{}
	case edges <= maxGraphEdges:
		return Section{Title: "Access map", Charts: []Chart{{
			Graph: links, Finding: "Arrows lead from clients to the destinations that they can reach.",
		}}}
	}
	return Section{Title: "Access map", Charts: []Chart{{
		Access: accessMatrix(links), Finding: "Each cell counts the destinations in one namespace that the clients of another can reach.",
	}}}
}

// ChangeMap is like AccessMap for the links of a diff. Lost and gained access have separate matrices.
func ChangeMap(links []Link) Section {
	s := Section{Title: "Lost and gained access"}
	if edges := countEdges(links); edges > 0 && edges <= maxGraphEdges {
		s.Charts = []Chart{{Graph: links, Finding: "Arrows lead from clients to the destinations where requests now fail or succeed."}}
		return s
	}
	for _, verb := range []string{"lose", "gain"} {
		part := slices.DeleteFunc(slices.Clone(links), func(l Link) bool { return (l.Change == "gained") != (verb == "gain") })
		if countEdges(part) > 0 {
			s.Charts = append(s.Charts, Chart{
				Access: accessMatrix(part), Finding: "Each cell counts the destinations to which a namespace's clients " + verb + " access.",
			})
		}
	}
	return s
}

func countEdges(links []Link) (edges int) {
	for i := range links {
		edges += len(links[i].Sources)
	}
	return edges
}

func accessMatrix(links []Link) *AccessMatrix {
	rowsOf, cache := make([][]string, len(links)), map[*string][]string{} // links share their lists of members
	rowCounts, columnCounts := map[string]int{}, map[string]int{}
	for i := range links {
		l := &links[i]
		if rowsOf[i] = []string{l.Row}; l.Row == "" && len(l.Members) > 0 {
			if cache[&l.Members[0]] == nil {
				cache[&l.Members[0]] = namespacesOf(l.Members)
			}
			rowsOf[i] = cache[&l.Members[0]]
		}
		for _, row := range rowsOf[i] {
			rowCounts[row]++
		}
		columnCounts[l.Column]++
	}
	rows, rowIndex := axisOf(rowCounts)
	columns, columnIndex := axisOf(columnCounts)
	m, positions := &AccessMatrix{Rows: rows, Columns: columns}, map[[2]int]int{}
	for i, l := range links {
		index, visited := -1, map[int]bool{}
		for _, row := range rowsOf[i] {
			at := [2]int{rowIndex[row], columnIndex[l.Column]}
			if visited[at[0]] {
				continue
			}
			if _, known := positions[at]; !known {
				positions[at], m.Cells = len(m.Cells), append(m.Cells, AccessCell{Row: at[0], Column: at[1]})
			}
			cell := &m.Cells[positions[at]]
			if visited[at[0]] = true; cell.lastTarget != l.Target {
				cell.lastTarget, cell.Targets = l.Target, cell.Targets+1
			}
			if len(cell.Links) == maxCellLinks {
				cell.Omitted++
				continue
			}
			if l.Sources, l.Members = nil, nil; index < 0 {
				index, m.Links = len(m.Links), append(m.Links, l)
			}
			cell.Links = append(cell.Links, index)
		}
	}
	return m
}

// namespacesOf returns the namespaces of sorted names.
func namespacesOf(names []string) (namespaces []string) {
	for _, name := range names {
		if namespace, _, _ := strings.Cut(name, "/"); len(namespaces) == 0 || namespaces[len(namespaces)-1] != namespace {
			namespaces = append(namespaces, namespace)
		}
	}
	return namespaces
}

// axisOf returns the sorted labels of an axis, and the position of each name. The names with the fewest links can share the last label.
func axisOf(counts map[string]int) (labels []string, positions map[string]int) {
	isSpecial := func(name string) int { return strings.Count(name, "(") }
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(isSpecial(b)-isSpecial(a), counts[b]-counts[a], cmp.Compare(a, b))
	})
	kept := len(names)
	if kept > maxMatrixSide {
		kept = maxMatrixSide - 1
	}
	slices.Sort(names[:kept])
	if labels, positions = slices.Clone(names[:kept]), map[string]int{}; kept < len(names) {
		labels = append(labels, "(others)")
	}
	for i, name := range names {
		positions[name] = min(i, kept)
	}
	return labels, positions
}
