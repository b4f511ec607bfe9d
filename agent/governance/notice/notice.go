// Package notice tells people what a policy, a successor or another part of the agent has to say: clients that LISTEN,
// a webhook, a command and mail. The process calls it. It decides nothing, and nobody waits for it: a receiver that is
// down gets later what it has missed, and what it does not take for a day stays visible.
package notice

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"foreshadow/agent/governance/notice/post"
)

// Notice says what happened, when and why, and which statement answers it. Its texts may hold names and words of users:
// everywhere they stay text. Each change is told once; what goes on, nobody needs to tell again.
type Notice struct {
	Topic     string    `json:"topic"`               // what it is about, in a word: policy, successor
	Object    string    `json:"object"`              // which one
	Source    string    `json:"source,omitempty"`    // the database that it is about, if it is about one
	Subject   string    `json:"subject"`             // what happened, in one line that names the object
	Text      string    `json:"why,omitempty"`       // why, in some sentences
	Statement string    `json:"statement,omitempty"` // SQL that answers it
	At        time.Time `json:"at"`                  // now, if it is zero
	Stands    bool      `json:"-"`                   // what is said of the object later does not replace it
}

// Options says where notices are kept and who gets them; "" is nobody.
type Options struct {
	Dir        string
	Agent      string // its name, for those who hear of several
	Webhook    string // http or https
	SecretFile string // signs what the webhook gets; "" does not
	Command    string // of the shell
	Mail       string // addresses, comma-separated
	Log        *slog.Logger
}

// State is what became of a delivery.
type State string

// The states of a delivery.
const (
	Sent    State = "sent"
	Waiting State = "waiting" // it is tried, again and again
	Dead    State = "dead"    // it was tried for a day
)

// Delivery is a notice on its way to one receiver.
type Delivery struct {
	Notice
	ID       uint64
	Receiver string // webhook, command, mail; listen where there is no other
	State    State
	Tries    int
	Error    string // of the last try, if it failed
}

// message is what receivers get. Text is for chats, which show it.
type message struct {
	Chat  string `json:"text,omitempty"`
	ID    uint64 `json:"notice"`
	Key   string `json:"id"` // the same in each try, and never that of another notice
	Agent string `json:"agent"`
	Times int    `json:"times"` // how often it happened since it was last told
	Notice
}

func (m *message) repeated() string {
	if m.Times < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", m.Times)
}

func (m *message) when() string { return m.At.UTC().Format("2006-01-02 15:04 MST") }

// chat writes the notice so that a chat shows users' words and reads nothing into them.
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

// Limits in bytes. With the first, a notice without its longer texts fits into a NOTIFY of PostgreSQL's even where each
// byte takes six.
const (
	longestName  = 500
	longestText  = 4 << 10
	longestSQL   = 32 << 10
	longestHeard = 8000 - 1
	longestChat  = 4000 // some refuse what is longer
)

// fit leaves longer texts out until the notice is short enough as length has it. A part of a statement could be another
// one: it becomes the statement that shows it.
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

// forChats is the message with a text for chats.
func (m message) forChats() *message {
	short := m
	short.fit(longestChat, func() int { return len(short.chat()) })
	m.Chat = short.chat()
	return &m
}

// heard is the message for clients that LISTEN.
func (m message) heard() string {
	m.fit(longestHeard, func() int { return len(post.Line(m)) })
	return string(post.Line(m))
}

// clean makes texts such that every receiver can take them.
func (n *Notice) clean() {
	for text, longest := range map[*string]int{&n.Topic: longestName / 10, &n.Object: longestName, &n.Subject: longestName,
		&n.Text: longestText} {
		if *text = plain(*text); len(*text) > longest {
			*text = strings.ToValidUTF8((*text)[:longest-3], "") + "…"
		}
	}
	if n.Statement = plain(n.Statement); len(n.Statement) > longestSQL {
		n.Statement = ""
	}
	if n.At.IsZero() {
		n.At = time.Now()
	}
	n.Subject = strings.Join(strings.Fields(n.Subject), " ")
	n.At = n.At.UTC().Truncate(time.Millisecond)
}

func plain(text string) string { return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\x00", "") }
