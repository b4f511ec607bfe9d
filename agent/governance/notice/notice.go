// Package notice delivers notifications from policies, successors and other components to LISTEN clients, a webhook, a
// command and mail. Delivery is asynchronous: a receiver that is down catches up later, and a notice that is
// undelivered after a day remains listed as dead.
package notice

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"foreshadow/agent/governance/notice/post"
)

// Notice describes an event: what happened, when, why, and which statement to run in response. Its text may contain
// user input and is escaped for every receiver. Send one notice per change, not while a state persists.
type Notice struct {
	Topic      string    `json:"topic"`               // kind of object, such as policy or successor
	Object     string    `json:"object"`              // name of the object
	Source     string    `json:"source,omitempty"`    // related database, if any
	Subject    string    `json:"subject"`             // one line that names the object and the event
	Text       string    `json:"why,omitempty"`       // the reason, in a few sentences
	Statement  string    `json:"statement,omitempty"` // SQL to run in response
	At         time.Time `json:"at"`                  // defaults to now
	Standalone bool      `json:"-"`                   // later notices for the object do not replace this one
}

// Options configures New. An empty receiver is disabled.
type Options struct {
	Dir        string
	Agent      string // the agent's name
	Webhook    string // http or https
	SecretFile string // secret for signing webhook posts; "" disables signing
	Command    string // shell command
	Mail       string // addresses, comma-separated
	Log        *slog.Logger
}

type State string

const (
	Sent    State = "sent"
	Waiting State = "waiting" // being retried
	Dead    State = "dead"    // given up after a day
)

type Delivery struct {
	Notice
	ID       uint64
	Receiver string // webhook, command or mail; listen if none is configured
	State    State
	Tries    int
	Error    string // error of the last attempt
}

// message is the payload for receivers. Chat is the text that chat services display.
type message struct {
	Chat  string `json:"text,omitempty"`
	ID    uint64 `json:"notice"`
	Key   string `json:"id"` // unique per notice and stable across attempts
	Agent string `json:"agent"`
	Times int    `json:"times"` // occurrences since the last notice sent
	Notice
}

func (m *message) repeated() string {
	if m.Times < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", m.Times)
}

func (m *message) when() string { return m.At.UTC().Format("2006-01-02 15:04 MST") }

// chat formats the notice so that chat services show user text literally.
func (m *message) chat() string {
	text := fmt.Sprintf("%s, %s: %s%s", post.Code(m.Agent), m.when(), post.Code(m.Subject), m.repeated())
	for line := range strings.Lines(m.Text) {
		if line = strings.TrimSpace(line); line != "" {
			text += "\n" + post.Code(line)
		}
	}
	if m.Statement != "" {
		text += "\n" + post.Block(m.Statement)
	}
	return text
}

// Limits in bytes. maxNameBytes ensures that a notice without its long texts fits in a NOTIFY payload even if every byte
// is escaped as six.
const (
	maxNameBytes   = 500
	maxTextBytes   = 4 << 10
	maxSQLBytes    = 32 << 10
	maxNotifyBytes = 8000 - 1
	maxChatBytes   = 4000 // some chat services reject longer messages
)

// fit drops long texts until length is within the limit. A truncated statement could mean something else, so the
// statement is replaced by a query that shows it.
func (m *message) fit(longest int, length func() int) {
	for _, shorter := range []func(){
		func() { m.Statement = fmt.Sprintf("SELECT statement FROM foreshadow.notices WHERE notice = %d", m.ID) },
		func() { m.Text = "" },
	} {
		if length() > longest {
			shorter()
		}
	}
}

// forChats returns the message with Chat set.
func (m message) forChats() *message {
	short := m
	short.fit(maxChatBytes, func() int { return len(short.chat()) })
	m.Chat = short.chat()
	return &m
}

// notifyPayload returns the payload for LISTEN clients.
func (m message) notifyPayload() string {
	m.fit(maxNotifyBytes, func() int { return len(post.Line(m)) })
	return string(post.Line(m))
}

// clean truncates and sanitizes the texts so that every receiver accepts them.
func (n *Notice) clean() {
	for text, longest := range map[*string]int{&n.Topic: maxNameBytes / 10, &n.Object: maxNameBytes, &n.Subject: maxNameBytes,
		&n.Text: maxTextBytes} {
		if *text = plain(*text); len(*text) > longest {
			*text = strings.ToValidUTF8((*text)[:longest-3], "") + "…"
		}
	}
	if n.Statement = plain(n.Statement); len(n.Statement) > maxSQLBytes {
		n.Statement = ""
	}
	if n.At.IsZero() {
		n.At = time.Now()
	}
	n.Subject = strings.Join(strings.Fields(n.Subject), " ")
	n.At = n.At.UTC().Truncate(time.Millisecond)
}

func plain(text string) string { return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\x00", "") }
