package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Fairness writes the API priority levels that serve istiod and the user, and the cost of istiod's startup requests.
func Fairness(out io.Writer, f *result.Fairness, o ScopeOptions) error {
	parts := []part{asking(f), levels(f, o.All)}
	if len(f.Relist) > 0 {
		parts = append(parts, relist(f, o.All))
	}
	if len(f.Used) > 0 {
		p := part{title: "Requests made by this command", rows: [][]string{{"PRIORITY LEVEL", "FLOWSCHEMA", "SERVED", "REJECTED"}}}
		for _, l := range f.Used {
			p.rows = append(p.rows, []string{l.PriorityLevel, l.FlowSchema, fmt.Sprint(l.Requests), fmt.Sprint(l.Rejected)})
		}
		parts = append(parts, p)
	}
	return printParts(out, parts, f.Gaps, o)
}

// requestLabels translates the request kinds of the JSON report for display.
var requestLabels = strings.NewReplacer("checks of proxies' tokens", "token reviews", "elections of a leader", "leader election")

func asking(f *result.Fairness) part {
	p := part{texts: enoughSeats(f), rows: [][]string{{"CLIENT", "PRIORITY LEVEL", "FLOWSCHEMA", "REQUESTS"}}}
	for _, a := range f.Askers {
		for i, r := range a.Requests {
			name := ""
			if i == 0 {
				name = a.Name
			}
			p.rows = append(p.rows, []string{name, r.PriorityLevel, r.FlowSchema, requestLabels.Replace(strings.Join(r.Kinds, ", "))})
		}
		note := "Identity of " + a.Name + ": " + a.User.Name
		if a.Assumed != "" {
			note += " (assumed: " + a.Assumed + ")"
		}
		p.notes = append(p.notes, note)
	}
	return p
}

// enoughSeats says of each istiod whether the level that serves its lists has room for a pod that
// starts.
func enoughSeats(f *result.Fairness) []string {
	var out []string
	for _, a := range f.Askers {
		if !strings.HasPrefix(a.Name, "istiod") {
			continue
		}
		lists := slices.DeleteFunc(slices.Clone(a.Requests), func(r result.Request) bool { return !slices.Contains(r.Kinds, "lists") })
		for _, r := range lists {
			l := slices.IndexFunc(f.Levels, func(l result.PriorityLevel) bool { return l.Name == r.PriorityLevel })
			if byCount, bySize := relistSeats(f, r.PriorityLevel, len(lists) == 1); l >= 0 && byCount+bySize > 0 {
				text := a.Name + ": " + seating(&f.Levels[l], max(byCount, bySize))
				if bySize == 0 && !f.Levels[l].Exempt {
					text += " This result applies to Kubernetes 1.33 and earlier. For later versions, run the command on a live cluster."
				}
				out = append(out, text)
			}
		}
	}
	return out
}

func seating(l *result.PriorityLevel, need int) string {
	takes := fmt.Sprintf("A starting istiod pod needs up to %d seats (units of API concurrency), and priority level %s has %d.",
		need, l.Name, l.Seats)
	switch {
	case l.Exempt:
		return "exempt from API server concurrency limits (" + l.Name + ")"
	case need <= l.Least:
		return "enough API server concurrency. " + takes
	case l.Queues == 0:
		return fmt.Sprintf("a busy API server may reject requests. %s Only %d seats are guaranteed, and the priority level has no queue.",
			takes, l.Least)
	case need <= l.Seats:
		return fmt.Sprintf("the API server may queue istiod's requests. %s "+
			"Only %d seats are guaranteed, because other priority levels can borrow the rest.", takes, l.Least)
	}
	return "a busy API server will queue requests. " + takes
}

// relistSeats are those of all lists at once, or of those at a priority level, up to Kubernetes 1.33 and from
// 1.34 on.
func relistSeats(f *result.Fairness, level string, all bool) (byCount, bySize int) {
	for _, c := range f.Relist {
		if all || c.PriorityLevel == level {
			byCount, bySize = byCount+c.ByCount, bySize+c.BySize
		}
	}
	return byCount, bySize
}

// levels has those that serve an asker, or all.
func levels(f *result.Fairness, all bool) part {
	p := part{
		title: "Priority levels (a seat is one unit of API server concurrency)",
		rows:  [][]string{{"PRIORITY LEVEL", "SHARES", "SEATS", "MIN", "MAX", "QUEUES", "FLOWSCHEMAS"}},
		notes: []string{fmt.Sprintf("Each API server has a concurrency limit of %d seats (%s: %s).",
			f.Seats.Value, f.Seats.From, f.Seats.Text)},
	}
	var assumed []string
	for _, l := range f.Levels {
		serves := slices.ContainsFunc(f.Askers, func(a result.Asker) bool {
			return slices.ContainsFunc(a.Requests, func(r result.Request) bool { return r.PriorityLevel == l.Name })
		})
		if !all && !serves {
			continue
		}
		if l.Assumed {
			assumed = append(assumed, l.Name)
		}
		row := []string{l.Name, fmt.Sprint(l.Shares), fmt.Sprint(l.Seats), fmt.Sprint(l.Least), fmt.Sprint(l.Most), "none: rejects", strings.Join(l.FlowSchemas, ", ")}
		switch {
		case l.Exempt:
			row[2], row[3], row[4], row[5] = "no limit", "", "", ""
		case l.Queues > 0:
			row[5] = fmt.Sprintf("%d (length %d)", l.Queues, l.QueueLength)
		}
		p.rows = append(p.rows, row)
	}
	if len(assumed) > 0 {
		p.notes = append(p.notes, "Kubernetes defaults are assumed for priority levels that are not in the input: "+strings.Join(assumed, ", "))
	}
	return p
}

// heaviest is how many lists are told.
const heaviest = 5

func relist(f *result.Fairness, all bool) part {
	p := part{title: "List requests at istiod startup", rows: [][]string{{"RESOURCE", "OBJECTS", "SEATS <=1.33", "SEATS 1.34+"}}}
	count, size := relistSeats(f, "", true)
	for i, c := range f.Relist {
		if all || i < heaviest {
			p.rows = append(p.rows, []string{c.Resource, fmt.Sprint(c.Objects), fmt.Sprint(c.ByCount), seatsText(c.BySize)})
		}
	}
	more := ""
	if n := len(f.Relist) - heaviest; !all && n > 0 {
		more = fmt.Sprintf(" (use --all to show the other %d)", n)
	}
	p.notes = append(p.notes, fmt.Sprintf(
		"At startup, istiod sends %d concurrent LIST requests%s. Together, these requests need %d seats (units of API server concurrency) on "+
			"Kubernetes 1.33 and earlier, and %s on 1.34 and later.",
		len(f.Relist), more, count, seatsText(size)),
		"Kubernetes 1.33 and earlier estimate the cost of a LIST request from the number of objects. "+
			"Later versions use the objects' size in bytes.")
	return p
}

func seatsText(n int) string {
	if n == 0 {
		return "unknown"
	}
	return fmt.Sprint(n)
}
