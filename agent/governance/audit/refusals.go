package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

// Refusal is a failed sign-in or a decision that governance refused.
type Refusal struct {
	Seq     uint64       `json:"seq"`
	At      state.Millis `json:"at"`
	Actor   string       `json:"actor"`  // "" for an unknown name, which could be a mistyped password
	Action  string       `json:"action"` // SIGN IN, or an action of the audit log
	Request uint64       `json:"request,omitempty"`
	Detail  string       `json:"detail"`
	Times   int          `json:"times"` // ordinal among the actor's refusals of this kind in this hour
}

// SignIn is the action of a failed authentication.
const SignIn = "SIGN IN"

// Any client can cause unlimited refusals. For each actor and hour, only the first keptInFull are recorded, and then
// the 16th, 32nd, 64th and so on.
const (
	keptInFull  = 8
	maxRefusals = 50_000 // in total; the oldest are dropped
)

// Refusals is this agent's log of refusals. It is not replicated, so that flooding one agent cannot fill every agent's
// disk.
type Refusals struct {
	file string
	log  *slog.Logger

	mu    sync.Mutex
	all   []Refusal
	torn  bool // the file does not match all
	hour  int64
	times map[kind]int // counts in the current hour
}

type kind struct {
	actor  string
	signIn bool
}

// OpenRefusals reads the log, skipping a line that a crash truncated.
func OpenRefusals(file string, log *slog.Logger) (*Refusals, error) {
	r := &Refusals{file: file, log: log}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(file), 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("open the log of refusals: %w", err)
	}
	for l := range bytes.Lines(text) {
		var x Refusal
		if json.Unmarshal(l, &x) != nil || l[len(l)-1] != '\n' {
			r.torn = true
			continue
		}
		r.all = append(r.all, x)
	}
	return r, nil
}

// Add records a refusal and sets its Seq and Times.
func (r *Refusals) Add(at time.Time, x Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if hour := at.Unix() / 3600; hour != r.hour || r.times == nil {
		r.hour, r.times = hour, map[kind]int{}
	}
	k := kind{x.Actor, x.Action == SignIn}
	r.times[k]++
	if x.Times = r.times[k]; x.Times > keptInFull && x.Times&(x.Times-1) != 0 {
		return
	}
	x.Seq, x.At = 1, state.Millis(at.UnixMilli())
	if n := len(r.all); n > 0 {
		x.Seq = r.all[n-1].Seq + 1
	}
	if err := r.write(x); err != nil {
		r.torn = true
		r.log.Error("could not record a refusal", "actor", x.Actor, "action", x.Action, "error", err)
		return
	}
	r.all = append(r.all, x)
}

// write syncs a refusal to disk before it is forwarded, so that its number is never reused.
func (r *Refusals) write(x Refusal) error {
	if r.torn || len(r.all) >= 2*maxRefusals {
		r.all = slices.Clone(r.all[max(0, len(r.all)-maxRefusals):])
		var text []byte
		for _, x := range append(r.all[:len(r.all):len(r.all)], x) {
			text = append(append(text, post.Line(x)...), '\n')
		}
		err := durable.WriteFile(r.file, text, 0o600)
		r.torn = err != nil
		return err
	}
	f, err := os.OpenFile(r.file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(post.Line(x), '\n'))
	return errors.Join(err, f.Sync(), f.Close())
}

// List returns the stored refusals after a sequence number, oldest first.
func (r *Refusals) List(after uint64) []Refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := sort.Search(len(r.all), func(i int) bool { return r.all[i].Seq > after })
	return slices.Clone(r.all[i:])
}

func (r *Refusals) last() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.all) == 0 {
		return 0
	}
	return r.all[len(r.all)-1].Seq
}
