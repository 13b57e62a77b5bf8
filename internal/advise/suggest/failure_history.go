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

// minimumPauses in two weeks show that a failure comes and goes. One that occurs twice a week has fewer.
const minimumPauses = 4

// untilLastFailure removes the days after the latest run.
func (h failureHistory) untilLastFailure() failureHistory {
	return h[:strings.LastIndexByte(string(h), failedDay)+1]
}

// runStart returns the first day of the run with which the history ends.
func (h failureHistory) runStart() int {
	start := strings.LastIndexByte(string(h), clearDay) + 1
	return start + strings.IndexByte(string(h[start:]), failedDay)
}

// continuesFrom reports whether the last run continues a failure that was seen before a day, and has kept its rhythm.
// Otherwise, it might be a later outage. The history must end with a failed day.
func (h failureHistory) continuesFrom(day int) bool {
	if day <= 0 || h.runStart() < day {
		return day > 0
	}
	// Traffic has stopped only after more than a day without it, so single clear days do not end a daily failure.
	const stopped = string(clearDay) + string(clearDay)
	continuesDaily := h.isDailyBefore(day) && !h.hasRhythmBefore(day) && !strings.Contains(string(h[day:]), stopped)
	return continuesDaily || h.isWeeklyFrom(day) || h.isIrregularFrom(day)
}

// isDailyBefore reports whether a run of several failed days was in progress when a day began.
func (h failureHistory) isDailyBefore(day int) bool {
	earlier := string(h[:day])
	earlier = earlier[strings.LastIndexByte(earlier, clearDay)+1:]
	later, _, _ := strings.Cut(string(h[day:]), string(clearDay))
	return strings.ContainsRune(earlier, failedDay) && strings.Count(earlier+later, string(failedDay)) > 1
}

// hasRhythmBefore reports whether the pauses of the two weeks before a day form a pattern, which a later outage would break.
func (h failureHistory) hasRhythmBefore(day int) bool {
	early := h.twoWeeksBefore(day)
	repeatsWeekly := len(early) == 2*daysPerWeek && early[:daysPerWeek] == early[daysPerWeek:]
	return len(early.pauses()) >= minimumPauses || repeatsWeekly && strings.ContainsRune(string(early), clearDay)
}

func (h failureHistory) twoWeeksBefore(day int) failureHistory {
	return h[max(day-2*daysPerWeek, 0):day]
}

// pauses returns the number of clear days between each two runs.
func (h failureHistory) pauses() []int {
	return failureHistory(strings.Trim(string(h), string(clearDay)+string(unknownDay))).lengthsOf(clearDay)
}

// isIrregularFrom reports whether a failure came and went in the two weeks before a day, and whether its later pauses and its last run
// are at most twice as long as those of that time.
func (h failureHistory) isIrregularFrom(day int) bool {
	early := h.twoWeeksBefore(day)
	pauses := early.pauses()
	if len(pauses) < minimumPauses {
		return false
	}
	keepsPauses := slices.Max(h[len(h[:day].untilLastFailure()):].lengthsOf(clearDay)) <= 2*slices.Max(pauses)
	return keepsPauses && len(h)-h.runStart() <= 2*slices.Max(early.lengthsOf(failedDay))
}

// lengthsOf returns the length of each series of days that have a result, or 0 if there is none. It skips unknown days.
func (h failureHistory) lengthsOf(result rune) (lengths []int) {
	known := strings.ReplaceAll(string(h), string(unknownDay), "")
	for series := range strings.FieldsFuncSeq(known, func(day rune) bool { return day != result }) {
		lengths = append(lengths, len(series))
	}
	if lengths == nil {
		return []int{0}
	}
	return lengths
}

// isWeeklyFrom reports whether the failures of the week before a day have recurred in each week since, and the last run has no others.
// On the oldest day that Prometheus keeps, every counter looks new, so that day counts only if the next week confirms it.
func (h failureHistory) isWeeklyFrom(day int) bool {
	runStart := h.runStart()
	for later := day; later < len(h); later++ {
		first := day - daysPerWeek + (later-day)%daysPerWeek
		failedFirst := first >= 0 && h[first] == failedDay && (first > 0 || later > daysPerWeek && h[daysPerWeek] == failedDay)
		failedInsteadOfFirst := first < 0 && h[first+daysPerWeek] == failedDay // the data has less than a week before the day
		wasSkipped := (failedFirst || failedInsteadOfFirst) && h[later] == clearDay
		isAdded := !failedFirst && h[later] == failedDay && later >= runStart
		if wasSkipped || isAdded {
			return false
		}
	}
	return true
}

// isAsOldAsData reports whether the last run might continue a daily or weekly failure that began before the data.
func (h failureHistory) isAsOldAsData() bool {
	return !strings.ContainsRune(string(h[:h.runStart()]), clearDay) || h.runStart() >= daysPerWeek && h.isWeeklyFrom(daysPerWeek)
}

// previousRun returns the history up to the run before the last one, if that ended less than a week before the last began.
func (h failureHistory) previousRun() failureHistory {
	earlier := h[:h.runStart()].untilLastFailure()
	// On the oldest day that Prometheus keeps, every counter looks new.
	if len(earlier) <= 1 || h.runStart()-len(earlier) >= daysPerWeek {
		return ""
	}
	return earlier
}

// onset returns the first day of the failure with which the history ends. That of a weekly task has several runs.
func (h failureHistory) onset(daysBeforeSidecar int) int {
	earlier := h.previousRun()
	if earlier == "" || earlier.isAsOldAsData() || earlier.continuesFrom(daysBeforeSidecar) {
		return h.runStart()
	}
	return earlier.onset(daysBeforeSidecar)
}
