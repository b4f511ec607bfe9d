package findings

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/forecast"
)

func TestDecodeRejectsMissingAndUnknownKeys(t *testing.T) {
	t.Parallel()
	for object, want := range map[string]bool{
		`{"Primary": 1, "Allowed": null}`:          true,
		`{"Primary": 1}`:                           false,
		`{"Primary": 1, "Allowed": 2, "Other": 3}`: false,
	} {
		if _, err := decode[standbyLoad]([]byte(object)); (err == nil) != want {
			t.Errorf("decode(%s) = %v, want success = %v", object, err, want)
		}
	}
}

func TestIncompleteTemplateIsAFailure(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"disk", "reduce_load"} { // a missing field, and a missing part
		f := &finder{}
		f.add(name, &subject{}, subject{})
		if len(f.list.Failed) != 1 || len(f.list.Findings) > 0 {
			t.Errorf("template %s: got %v, want only a failure", name, f.list)
		}
	}
}

func TestUnknownKindIsPrivate(t *testing.T) {
	t.Parallel()
	now := time.Now()
	list := Find(t.Context(), nil, Input{At: now, Limits: []forecast.Limit{{Kind: "new", P10: now}}})
	if len(list.Findings) != 1 || !list.Findings[0].Private {
		t.Errorf("got %v, want one private finding", list)
	}
}

func TestAcknowledgmentEndsAfterItsDay(t *testing.T) {
	t.Parallel()
	accepted, err := forecast.ParseAcknowledgments([]string{"cpu host until 2030-01-05 because a larger host is ordered"})
	if err != nil {
		t.Fatal(err)
	}
	for after, want := range map[time.Duration]string{23 * time.Hour: Info, 24 * time.Hour: Critical} {
		now := accepted[0].Until.Add(after)
		got := Find(t.Context(), nil, Input{Options: Options{Acknowledgments: accepted}, At: now,
			Limits: []forecast.Limit{{Kind: "cpu", Object: "host", P10: now, P50: now}}}).Findings[0]
		if got.Severity != want || got.Due(now).IsZero() != (want == Info) {
			t.Errorf("after %v: got %s, due %v, want %s", after, got.Severity, got.Due(now), want)
		}
	}
}

func TestEndOfSupportIsReportedHalfAYearAhead(t *testing.T) {
	t.Parallel()
	for major, want := range map[int]string{13: "ended on 2025-11-13", 14: "ends on 2026-11-12", 15: "[]"} {
		f := &finder{server: Server{Major: major}, Input: Input{At: time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)}}
		if err := checkVersion(t.Context(), f); err != nil || !strings.Contains(fmt.Sprint(f.list.Findings), want) {
			t.Errorf("version %d: got %v and %v, want %q", major, f.list, err, want)
		}
	}
}

func TestOnlyAShrinkingBacklogIsCatchingUp(t *testing.T) {
	t.Parallel()
	for bytes, want := range map[float64]bool{9e9: true, 1e10 - 1e3: false, 1e10: false, 2e10: false} {
		b := &backlog{Working: true, Bytes: bytes}
		if got := b.isCatchingUp(&backlog{Bytes: 1e10}, 10*time.Second); got != want {
			t.Errorf("from 1e10 to %g bytes: got %v, want %v", bytes, got, want)
		}
	}
}

func TestFailingArchiverIsDueWithoutADiskSize(t *testing.T) {
	t.Parallel()
	f := &finder{server: Server{Aurora: true}} // so that it reads no WAL files
	addBacklog(t.Context(), f, &backlog{Kind: "wal_archive", Bytes: 1e10})
	if got := f.list.Findings[0]; got.Severity != Critical || got.Private {
		t.Errorf("got %s, private = %v, want a critical finding for every login", got.Severity, got.Private)
	}
}

func TestSlotBehindATransactionIsReportedWithoutAPace(t *testing.T) {
	t.Parallel()
	f := &finder{server: Server{Aurora: true}}
	addBacklog(t.Context(), f, &backlog{Kind: "stalled_slot", Bytes: 1e11, Working: true})
	if len(f.list.Findings) != 1 {
		t.Errorf("got %v, want one finding", f.list)
	}
}

func TestNearlyExhaustedKeyWarnsWhateverItsDate(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for used, want := range map[float64]string{0.9e9: Info, 0.99e9: Warning} {
		l := forecast.Limit{Kind: "integer_key", Current: used, Max: 1e9, P10: now.Add(300 * day)}
		if got := Find(t.Context(), nil, Input{At: now, Limits: []forecast.Limit{l}}).Findings[0].Severity; got != want {
			t.Errorf("severity at %g = %s, want %s", used, got, want)
		}
	}
}

func TestNearlyFullMemoryNeedsNoDate(t *testing.T) {
	t.Parallel()
	for used, want := range map[float64]int{80: 0, 93: 1} {
		list := Find(t.Context(), nil, Input{At: time.Now(), Limits: []forecast.Limit{{Kind: "memory", Current: used, Max: 100}}})
		if len(list.Findings) != want {
			t.Errorf("%v%% used: got %v, want %d findings", used, list.Findings, want)
		}
	}
}
