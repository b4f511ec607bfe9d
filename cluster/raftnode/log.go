package raftnode

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// sink forwards Raft's log to slog, one level lower, because Raft's errors (such as an unreachable peer) are retried
// automatically. It also rate-limits repeated messages.
type sink struct {
	log        *slog.Logger
	mu         sync.Mutex
	lastLogged map[string]time.Time // last time each message was logged, per agent
}

const repeatInterval = 10 * time.Minute

var levels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug - 4, hclog.Debug: slog.LevelDebug - 4, hclog.Info: slog.LevelDebug,
	hclog.Warn: slog.LevelInfo, hclog.Error: slog.LevelWarn,
}

func (s *sink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := levels[level]
	if to > slog.LevelDebug && s.repeats(msg, args) {
		to = slog.LevelDebug
	}
	s.log.Log(context.Background(), to, msg, append([]any{"part", "raft"}, args...)...)
}

// repeats reports whether the same message about the same agent was logged recently.
func (s *sink) repeats(msg string, args []any) bool {
	about := slices.IndexFunc(args, func(a any) bool { return a == "peer" || a == "server-id" || a == "target" })
	if about < 0 || about+1 == len(args) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	of := fmt.Sprint(msg, " ", args[about+1])
	if time.Since(s.lastLogged[of]) < repeatInterval {
		return true
	}
	s.lastLogged[of] = time.Now()
	return false
}

func libraryLog(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(&sink{log: log, lastLogged: map[string]time.Time{}})
	return l
}
