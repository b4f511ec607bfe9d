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
	"sync"
	"time"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/state"
)

// Refusal is a sign-in that failed, or a decision that governance has refused.
type Refusal struct {
	Seq     uint64       `json:"seq"`
	At      state.Millis `json:"at"`
	Actor   string       `json:"actor"`  // "" for a name that nobody has: it may be a password in the wrong field
	Action  string       `json:"action"` // SIGN IN, or as the audit log calls it
	Request uint64       `json:"request,omitempty"`
	Detail  string       `json:"detail"`
	Times   int          `json:"times"` // which one of the actor's it was, of that kind and in that hour
}

// SignIn is the action of who could not prove who he is.
const SignIn = "SIGN IN"

// Anybody can have things refused, as often as he likes. So of those of one actor in one hour the first few are kept,
// and then the 16th, the 32nd, the 64th and so on.
const (
	keptInFull = 8
	mostKept   = 50_000 // of all; then the oldest go
)

// Refusals is this agent's log of them. It is not replicated: whoever floods an agent must not fill all disks.
type Refusals struct {
	file string
	log  *slog.Logger

	mu    sync.Mutex
	all   []Refusal
	torn  bool // the file has not what all has
	hour  int64
	times map[kind]int // in that hour
}

type kind struct {
	actor  string
	signIn bool
}

// OpenRefusals reads the log. A line that a crash has cut is left out.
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

// Add notes a refusal, whose Seq and Times it sets.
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
		r.log.Error("a refusal could not be written down", "actor", x.Actor, "action", x.Action, "error", err)
		return
	}
	r.all = append(r.all, x)
}

// write brings a refusal to the disk before anybody is told of it: its number must never be given again.
func (r *Refusals) write(x Refusal) error {
	if r.torn || len(r.all) >= 2*mostKept {
		r.all = slices.Clone(r.all[max(0, len(r.all)-mostKept):])
		var text []byte
		for _, x := range append(r.all[:len(r.all):len(r.all)], x) {
			text = append(append(text, post.Line(x)...), '\n')
		}
		err := evidence.Write(r.file, text)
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

// List gives those that are kept after a number, the oldest first.
func (r *Refusals) List(after uint64) []Refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, _ := slices.BinarySearchFunc(r.all, after, func(x Refusal, after uint64) int {
		if x.Seq > after {
			return 1
		}
		return -1
	})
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
