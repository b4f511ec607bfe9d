package state

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
)

// Command is a replicated command. The set is closed, with one file per command.
//
// sumtype:decl
type Command interface {
	// apply validates before it modifies, so a refusal leaves the state unchanged.
	apply(*step) (request uint64, refusal *Refusal)
}

// commands maps the numbers stored in the log to commands. Never reuse a number. An unknown number stops the node.
var commands = []Command{
	1: &Bootstrap{}, 2: &SetVerifier{}, 3: &SetReader{}, 4: &Propose{}, 5: &Approve{}, 6: &Reject{}, 7: &Revoke{},
	8: &Withdraw{}, 9: &Freeze{}, 10: &Deactivate{}, 11: &Claim{}, 12: &Renew{}, 13: &Complete{}, 14: &Fail{},
	15: &Tick{}, 16: &EndInstance{},
	17: &Recover{},
	20: &ProposePerson{}, 21: &Vouch{},
	25: &SignedApprove{},
	30: &Attest{},
	35: &LimitLogins{}, 36: &Archive{}, 37: &Stop{},
	38: &PausePolicy{}, 39: &ApproveByPolicy{},
	40: &SignedVouch{},
	41: &RecordCopy{}, 42: &JoinGroup{}, 43: &RecordOwner{},
	44: &RecordExclusions{},
	45: &RecordUpdate{},
}

func numberOf(c Command) uint16 {
	return uint16(slices.IndexFunc(commands, func(o Command) bool { return reflect.TypeOf(o) == reflect.TypeOf(c) }))
}

// newCommand returns an empty command, or nil for an unknown number.
func newCommand(number uint16) Command {
	if int(number) >= len(commands) || commands[number] == nil {
		return nil
	}
	return reflect.New(reflect.TypeOf(commands[number]).Elem()).Interface().(Command)
}

// Envelope is a command with its operation ID, which deduplicates retries, and the leader's timestamp.
type Envelope struct {
	Op      string
	Stamp   Millis
	Command Command
}

// wireFormat is the first byte of every entry. Any other value stops the node.
const wireFormat = 1

// Encode serializes an envelope: format, command number, timestamp, operation ID, and the command as JSON.
func Encode(e Envelope) ([]byte, error) {
	n := numberOf(e.Command)
	body, err := json.Marshal(e.Command)
	if err != nil {
		return nil, fmt.Errorf("encode command %d: %w", n, err)
	}
	if len(e.Op) > 255 {
		return nil, fmt.Errorf("encode command %d: operation id of %d bytes", n, len(e.Op))
	}
	b := binary.BigEndian.AppendUint16([]byte{wireFormat}, n)
	b = binary.BigEndian.AppendUint64(b, uint64(e.Stamp))
	b = append(b, byte(len(e.Op)))
	b = append(b, e.Op...)
	return append(b, body...), nil
}

// Decode parses an envelope. An unknown format, command or field is an error, because skipping it would make replicas
// diverge.
func Decode(b []byte) (Envelope, error) {
	if len(b) < 12 {
		return Envelope{}, errors.New("the entry is cut short")
	}
	if b[0] != wireFormat {
		return Envelope{}, fmt.Errorf("unknown entry format %d", b[0])
	}

	n := binary.BigEndian.Uint16(b[1:])
	e := Envelope{Stamp: Millis(binary.BigEndian.Uint64(b[3:])), Command: newCommand(n)}
	end := 12 + int(b[11])
	if len(b) < end {
		return Envelope{}, errors.New("the entry is cut short")
	}
	e.Op = string(b[12:end])
	if e.Command == nil {
		return Envelope{}, fmt.Errorf("unknown command number %d: this agent is older than the one that wrote it", n)
	}

	dec := json.NewDecoder(bytes.NewReader(b[end:]))
	dec.DisallowUnknownFields()
	if err := dec.Decode(e.Command); err != nil {
		return Envelope{}, fmt.Errorf("read command %d: %w", n, err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return Envelope{}, fmt.Errorf("read command %d: bytes after its end", n)
	}
	if p, ok := e.Command.(*Propose); ok && !p.Kind.Known() {
		return Envelope{}, fmt.Errorf("read command %d: unknown kind %q: this agent is older than the one that wrote it", n,
			string(p.Kind))
	}
	return e, nil
}
