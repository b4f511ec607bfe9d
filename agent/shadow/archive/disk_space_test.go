package archive

import (
	"context"
	"errors"
	"testing"
)

func TestFullDiskStopsLargeFiles(t *testing.T) {
	t.Parallel()
	full := errors.New("full")
	untilFull := func(ctx context.Context) error {
		<-ctx.Done()
		return errors.New("interrupted")
	}
	looks := 0
	filling := func() error {
		if looks++; looks < 3 {
			return nil
		}
		return full
	}
	if err := within(t.Context(), filling, untilFull); !errors.Is(err, full) {
		t.Errorf("a disk that fills up: %v; want %v", err, full)
	}
	if err := within(t.Context(), filling, func(context.Context) error { panic("begun") }); !errors.Is(err, full) {
		t.Errorf("a full disk: %v; want %v", err, full)
	}
}
