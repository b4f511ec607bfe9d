package governance

import (
	"errors"
	"log/slog"
	"testing"

	"foreshadow/agent/successor"
	"foreshadow/agent/successor/coordinator"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
)

func TestRestoredBackupPostponesRequestsAboutSuccessors(t *testing.T) {
	t.Parallel()
	log := slog.New(slog.DiscardHandler)
	dsn := "host=" + t.TempDir()
	successors, err := coordinator.Open(t.Context(), coordinator.Options{
		Keeper:    successor.Options{Dir: t.TempDir(), Listen: "127.0.0.1:1", DSN: dsn, Log: log},
		Switcher:  switchover.Options{Dir: t.TempDir(), DSN: dsn, Slots: func() []switchover.Slot { return nil }, Log: log},
		MayBeCopy: func() bool { return true },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer successors.Close()

	executor := NewExecutor(ExecutorOptions{Successors: successors})
	for kind, want := range map[state.Kind]error{
		state.CreateSuccessor:   cluster.ErrUndecided,
		state.DropFormerPrimary: cluster.ErrUndecided,
		state.SwitchOver:        cluster.ErrUndecided,
		state.MaskColumn:        nil,
	} {
		if _, err := executor.Execute(t.Context(), state.Request{Kind: kind}); !errors.Is(err, want) {
			t.Errorf("%s: error = %v, want %v", kind, err, want)
		}
	}
}
