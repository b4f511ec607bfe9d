package archive

import (
	"context"
	"errors"
	"testing"
)

// TestRoom holds that large files are neither begun nor gone on with while the disk has no room, and that the reason is
// told.
func TestRoom(t *testing.T) {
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
		t.Errorf("a disk that fills up: %v", err)
	}
	if err := within(t.Context(), filling, func(context.Context) error { panic("begun") }); !errors.Is(err, full) {
		t.Errorf("a full disk: %v", err)
	}
}
