package suggest

import (
	"slices"
	"strings"
)

// failureHistory has the result of some traffic on each day, the oldest first. A run is a series of days with failures.
type failureHistory string

const (
	failedDay  = 'x'
	clearDay   = '.' // nothing was sent, or there were responses
	unknownDay = '?'
)

const daysPerWeek = 7

// minimumPauses is the number of pauses in two weeks that shows a failure to come and go.
const minimumPauses = 3

// untilLastFailure removes the days after the latest run.
func (h failureHistory) untilLastFailure() failureHistory {
	return h[:strings.LastIndexByte(string(h), failedDay)+1]
}

// runStart returns the first day of the run with which the history ends.
func (h failureHistory) runStart() int {
	start := strings.LastIndexByte(string(h), clearDay) + 1
	return start + strings.IndexByte(string(h[start:]), failedDay)
}

// endsWithOldFailure reports whether the last run continues a failure that is as old as the data, or older than the first Sidecar.
// Such a failure must have kept its rhythm, so that it cannot hide a later one. The history must end with a failed day.
func (h failureHistory) endsWithOldFailure(daysBeforeSidecar int) bool {
	if h.runStart() < daysBeforeSidecar || !strings.ContainsRune(string(h), clearDay) {
		return true
	}
	if h[0] == failedDay { // on the oldest day that Prometheus keeps, every counter looks new
		h = failureHistory(unknownDay) + h[1:]
	}
	return h.isDailySince(daysBeforeSidecar) || h.keepsRhythm(0) || daysBeforeSidecar > 0 && h.keepsRhythm(daysBeforeSidecar)
}

// isDailySince reports whether a daily failure has continued since the start of the data, or since the day before the first Sidecar.
// Traffic has stopped only after more than a day without it, so single clear days do not end the failure.
func (h failureHistory) isDailySince(daysBeforeSidecar int) bool {
	const stopped = string(clearDay) + string(clearDay)
	afterStop := strings.LastIndex(string(h), stopped) + 1
	start := afterStop + strings.IndexByte(string(h[afterStop:]), failedDay)
	isAsOldAsData := !strings.ContainsRune(string(h[:start]), clearDay)
	precedesSidecar := start < daysBeforeSidecar && h[daysBeforeSidecar-1] != clearDay
	return (isAsOldAsData || precedesSidecar) && !h[start:].beginsWithSchedule()
}

// beginsWithSchedule reports whether the clear days of the first two weeks are a pattern, which a later outage would break.
func (h failureHistory) beginsWithSchedule() bool {
	early := h[:min(len(h), 2*daysPerWeek)]
	pauses := strings.Count(string(early), string(clearDay))
	return pauses >= minimumPauses || pauses > 1 && early.repeatsFirstWeek()
}

// onset returns the first day of the new failure with which the history ends. That of a weekly task has several runs.
func (h failureHistory) onset(daysBeforeSidecar int) int {
	start := h.runStart()
	earlier := h[:start].untilLastFailure()
	if earlier == "" || start-len(earlier) >= daysPerWeek || earlier.endsWithOldFailure(daysBeforeSidecar) {
		return start
	}
	return earlier.onset(daysBeforeSidecar)
}

// keepsRhythm compares the history with the days before a day, or with its first days if it has too few of those.
func (h failureHistory) keepsRhythm(day int) bool {
	from := func(earlierDays int) failureHistory { return h[max(day-earlierDays, 0):] }
	return from(daysPerWeek).isWeekly() || from(2*daysPerWeek).isIrregular()
}

// isWeekly reports whether the weekdays that failed first have failed in every week. Neither the last run nor all earlier runs
// may include another weekday.
func (h failureHistory) isWeekly() bool {
	var first [daysPerWeek]byte
	marked := []byte(h)
	const extraDay = '+'
	for day, result := range marked {
		weekday := day % daysPerWeek
		switch {
		case result == unknownDay, result == first[weekday]:
		case first[weekday] == 0 && day < len(h)-1:
			first[weekday] = result
		case result == clearDay:
			return false
		default:
			marked[day] = extraDay
		}
	}
	runs := strings.Split(string(marked), string(clearDay))
	isOnSchedule := func(run string) bool {
		return strings.ContainsRune(run, failedDay) && !strings.ContainsRune(run, extraDay)
	}
	last := len(runs) - 1
	return isOnSchedule(runs[last]) && slices.ContainsFunc(runs[:last], isOnSchedule)
}

// isIrregular reports whether a failure came and went in its first two weeks without following the days of the week,
// and whether its later pauses and its last run are at most twice as long as those of that time.
func (h failureHistory) isIrregular() bool {
	runStart := h.runStart()
	early := h[:min(runStart, 2*daysPerWeek)]
	pauses := failureHistory(strings.Trim(string(early), string(clearDay)+string(unknownDay))).lengthsOf(clearDay)
	if len(pauses) < minimumPauses || early.repeatsFirstWeek() {
		return false
	}
	keepsPauses := slices.Max(h.lengthsOf(clearDay)) <= 2*slices.Max(pauses)
	return keepsPauses && h[runStart:].lengthsOf(failedDay)[0] <= 2*slices.Max(early.lengthsOf(failedDay))
}

func (h failureHistory) repeatsFirstWeek() bool {
	for day := daysPerWeek; day < len(h); day++ {
		earlier := h[day-daysPerWeek]
		if h[day] != earlier && h[day] != unknownDay && earlier != unknownDay {
			return false
		}
	}
	return len(h) == 2*daysPerWeek
}

// lengthsOf returns the length of each series of days that have a result. It skips unknown days.
func (h failureHistory) lengthsOf(result rune) (lengths []int) {
	known := strings.ReplaceAll(string(h), string(unknownDay), "")
	for series := range strings.FieldsFuncSeq(known, func(day rune) bool { return day != result }) {
		lengths = append(lengths, len(series))
	}
	return lengths
}
