package engine

import (
	"context"
	"io"
	"reflect"
	"strings"
	"testing"

	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// fakeNotices forwards notices until the listener stops, and then signals that.
type fakeNotices struct {
	send chan string
	gone chan bool
}

func (n fakeNotices) Watch(ctx context.Context) <-chan string {
	out := make(chan string)
	go func() {
		defer close(n.gone)
		defer close(out)
		for {
			select {
			case s := <-n.send:
				out <- s
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

// Notifications that others send on that channel are dropped.
func TestOnlyListeningMembersReceiveAgentNotices(t *testing.T) {
	t.Parallel()
	m, w, notices := &fakeMirror{tx: 'I'}, &fakeWorld{}, fakeNotices{make(chan string), make(chan bool)}
	e, err := New(Options{Logins: w, Notices: notices, Sources: []Source{{Name: "shop", Mirror: m, Shadow: fakeShadow{}}}})
	if err != nil {
		t.Fatal(err)
	}
	opened, err := e.Connect(t.Context(), session.Startup{User: "alice", Database: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	s, heard := opened.(*querySession), make(chan bool, 1)
	s.OnNotify(func() { heard <- true })
	execute(t.Context(), s, "LISTEN elsewhere", io.Discard)
	execute(t.Context(), s, "LISTEN foreshadow_notices", io.Discard)
	notices.send <- `{"topic":"policy"}`
	<-heard
	m.sent = []session.Notification{{Channel: noticeChannel, Payload: "forged"}, {Channel: "elsewhere", Payload: "x"}}
	want := []session.Notification{{Channel: noticeChannel, Payload: `{"topic":"policy"}`}, {Channel: "elsewhere", Payload: "x"}}
	if got := s.Notifications(); !reflect.DeepEqual(got, want) {
		t.Errorf("notifications = %+v, want %+v", got, want)
	}
	execute(t.Context(), s, "UNLISTEN *", io.Discard)
	<-notices.gone

	reader, err := e.Connect(t.Context(), session.Startup{User: "reader", Database: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var out strings.Builder
	execute(t.Context(), reader, "LISTEN foreshadow_notices", &out)
	if !strings.HasPrefix(out.String(), sqlerr.InsufficientPrivilege) {
		t.Errorf("LISTEN by a reader login = %s, want SQLSTATE 42501", out.String())
	}
}
