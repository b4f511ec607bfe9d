package notice

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"log/slog"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/pace/pacetest"
)

func sample() *message {
	n := Notice{Topic: "policy", Object: hostile, Subject: "policy " + hostile + " fires", Text: hostile,
		Statement: "SELECT '" + hostile + "'", At: time.Unix(1_800_000_000, 0)}
	n.clean()
	return &message{ID: 7, Key: "KEY7", Agent: "shop-1", Times: 3, Notice: n}
}

func TestWebhookSignaturesMatchOpenSSL(t *testing.T) {
	t.Parallel()
	var header http.Header
	var body []byte
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		header = r.Header
		body, _ = io.ReadAll(r.Body)
	}))
	defer server.Close()

	file := filepath.Join(t.TempDir(), "secret")
	_ = os.WriteFile(file, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte("first"))+"\nsecond\n"), 0o600)
	w, err := newWebhook(Options{Webhook: server.URL, SecretFile: file})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.take(t.Context(), sample()); err != nil {
		t.Fatal(err)
	}
	if at := header.Get("webhook-timestamp"); at == "" || header.Get("webhook-id") != "KEY7" {
		t.Errorf("headers = %v, want a timestamp and the ID KEY7", header)
	}

	signatures := strings.Fields(header.Get("webhook-signature"))
	for i, secret := range []string{"first", "second"} {
		cmd := exec.Command("openssl", "dgst", "-sha256", "-hmac", secret, "-binary")
		cmd.Stdin = io.MultiReader(strings.NewReader("KEY7."+header.Get("webhook-timestamp")+"."), bytes.NewReader(body))
		sum, err := cmd.Output()
		if err != nil || len(signatures) != 2 || signatures[i] != "v1,"+base64.StdEncoding.EncodeToString(sum) {
			t.Errorf("signatures = %q, want two, including OpenSSL's for %s (error: %v)", signatures, secret, err)
		}
	}

	for _, text := range []string{"", "whsec_%"} {
		_ = os.WriteFile(file, []byte(text), 0o600)
		if _, err := newWebhook(Options{Webhook: server.URL, SecretFile: file}); err == nil {
			t.Errorf("the invalid secret %q was accepted", text)
		}
	}
}

func TestChatQuotesUserTextAsCode(t *testing.T) {
	t.Parallel()
	text := sample().chat()
	if strings.ContainsAny(text, "<>\x1b\u202e") || strings.Count(text, "`") != 2+2+3*2+3+3 ||
		!strings.HasPrefix(text, "`shop-1`, 2027-01-15 08:00 UTC: `policy x") || !strings.Contains(text, "fires` (3 times)\n`") {
		t.Errorf("chat text = %q, want user text escaped and quoted as code", text)
	}
}

func TestCommandReceivesUserTextAsData(t *testing.T) {
	t.Parallel()
	dir, m := t.TempDir(), sample()
	c := command{`cd ` + dir + ` && cat > json && printf %s "$NOTICE_STATEMENT" > statement && printf %s "$NOTICE_AT" > at &&
		printf %s "$NOTICE_SUBJECT$NOTICE_WHY" > words`, time.Minute}
	if err := c.take(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(dir + "/json")
	statement, _ := os.ReadFile(dir + "/statement")
	at, _ := os.ReadFile(dir + "/at")
	if words, _ := os.ReadFile(dir + "/words"); len(words) == 0 || bytes.ContainsAny(words, "\x1b\u202e") {
		t.Errorf("environment text = %q, want it nonempty and without control characters", words)
	}
	var got message
	if err := json.Unmarshal(text, &got); err != nil || got.Statement != m.Statement || string(statement) != m.Statement ||
		string(at) != "2027-01-15T08:00:00Z" {
		t.Errorf("command input: %v, %q, %q, %s, want the notice's statement and time", err, text, statement, at)
	}
	if files, _ := os.ReadDir(dir); len(files) != 4 {
		t.Errorf("files = %v, want 4; user text may have been executed", files)
	}
}

// A command that exits and leaves a child behind has still succeeded.
func TestCommandTimeoutEndsItsChildren(t *testing.T) {
	t.Parallel()
	for text, fails := range map[string]string{
		"sleep 600 & echo $! > $DIR/child; sleep 600": "longer than",
		"sleep 600 & echo $! > $DIR/child":            "",
		"sleep 600 & echo $! > $DIR/child; exit 3":    "exit status 3",
	} {
		dir, log := t.TempDir(), &bytes.Buffer{}
		c := command{"DIR=" + dir + "; echo secret; " + text, commandTimeout}
		if fails == "longer than" {
			c.timeout = 2 * time.Second
		}
		err := c.take(t.Context(), sample())
		slog.New(slog.NewTextHandler(log, nil)).Warn("it failed", "error", err)
		if (err == nil) != (fails == "") || err != nil && !strings.Contains(err.Error(), fails) {
			t.Errorf("%s: %v, want error %q", text, err, fails)
		}
		if err != nil && (strings.Contains(err.Error(), "secret") || !strings.Contains(log.String(), "secret")) {
			t.Errorf("%s: the log has %q, want the command's output there and not in the error", text, log)
		}

		pid := 0
		b, _ := os.ReadFile(dir + "/child")
		if err := json.Unmarshal(bytes.TrimSpace(b), &pid); err != nil {
			t.Fatal(err)
		}
		pacetest.Eventually(t, "the child ends", func() bool {
			state, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(b)) + "/stat")
			return syscall.Kill(pid, 0) != nil || strings.Contains(string(state), ") Z ")
		})
	}
}

func TestMailIsWellFormedAndResistsHeaderInjection(t *testing.T) {
	t.Parallel()
	dir, m := t.TempDir(), sample()
	program := filepath.Join(dir, "sendmail")
	syscall.ForkLock.RLock() // a process that another test starts meanwhile would keep the program open for writing
	_ = os.WriteFile(program, []byte("#!/bin/sh\necho \"$*\" > "+dir+"/options\ncat > "+dir+"/mail\n"), 0o755)
	syscall.ForkLock.RUnlock()
	made, err := newMail(Options{Mail: "Jürgen Dba <dba@example.org>, ops@example.org"})
	if err != nil {
		t.Fatal(err)
	}

	s := made.(sendmail)
	s.program, s.server = program, ""
	if err := s.take(t.Context(), m); err != nil {
		t.Fatal(err)
	}

	options, _ := os.ReadFile(dir + "/options")
	text, _ := os.ReadFile(dir + "/mail")
	got, err := mail.ReadMessage(bytes.NewReader(text))
	if err != nil || string(options) != "-t -i\n" {
		t.Fatalf("sendmail: options %q, error %v, want -t -i and a valid message:\n%s", options, err, text)
	}
	for line := range strings.Lines(string(text)) {
		if len(line) > 100 || strings.Contains(line, "\r") {
			t.Errorf("line = %q, want at most 100 bytes and no carriage return", line)
		}
	}

	to, err := got.Header.AddressList("To")
	subject, _ := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
	if err != nil || len(to) != 2 || to[0].Name != "Jürgen Dba" || len(got.Header) != 8 ||
		subject != "[foreshadow shop-1] "+post.Visible(m.Subject)+" (3 times)" {
		t.Errorf("mail: error %v, headers %v, subject %q, want 2 recipients, 8 headers and the notice's subject",
			err, got.Header, subject)
	}
	if when, err := got.Header.Date(); err != nil || !when.Equal(m.At) || got.Header.Get("Auto-Submitted") != "auto-generated" {
		t.Errorf("date = %v, %v, want %v in an auto-generated mail", when, err, m.At)
	}

	body, err := io.ReadAll(quotedprintable.NewReader(got.Body))
	if want := post.Visible(m.Statement); err != nil || !strings.HasSuffix(string(body), "\n\n"+want+"\n") {
		t.Errorf("mail: error %v, body %q, want it to end with %q", err, body, want)
	}
	for _, address := range []string{"ops", "a@b\nBcc: c@d", "a@b c@d"} {
		if _, err := newMail(Options{Mail: address}); err == nil {
			t.Errorf("the invalid address %q was accepted", address)
		}
	}
}

// Without a server, it falls back to sendmail.
func TestMailUsesLocalServerWithoutNewPrivileges(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	said := make(chan string, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()

		c, text := textproto.NewConn(conn), ""
		_ = c.PrintfLine("220 db1.example.org ESMTP")
		for line := ""; err == nil && line != "QUIT"; line, err = c.ReadLine() {
			text += line + "\n"
			switch {
			case line == "DATA":
				_ = c.PrintfLine("354 go on")
				mail, _ := c.ReadDotBytes()
				text += string(mail)
				_ = c.PrintfLine("250 taken")
			case strings.HasPrefix(line, "RCPT TO:<left"):
				_ = c.PrintfLine("550 5.1.1 user unknown")
			case strings.HasPrefix(line, "EHLO"):
				_ = c.PrintfLine("250-db1.example.org\r\n250 SIZE 1000000")
			case line != "":
				_ = c.PrintfLine("250 ok")
			}
		}
		said <- text
	}()

	var log bytes.Buffer
	made, err := newMail(Options{Mail: "left@example.org, Jürgen Dba <dba@example.org>, ops@example.org",
		Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}

	s := made.(sendmail)
	s.program, s.server = "/bin/false", l.Addr().String()
	m := sample()
	m.Text = "a\n.\nb"
	if err := s.take(t.Context(), m); err != nil {
		t.Fatal(err)
	}

	text := <-said
	if !strings.Contains(log.String(), "left@example.org: 550") {
		t.Errorf("the log has %q, want the rejected recipient", &log)
	}
	if !regexp.MustCompile(`^\nEHLO localhost\nMAIL FROM:<\w+@db1.example.org>\n`+
		`RCPT TO:<left@example.org>\nRCPT TO:<dba@example.org>\nRCPT TO:<ops@example.org>\nDATA\nFrom: <\w+@db1.example.org>\nTo: `).MatchString(text) || !strings.Contains(text, "\na\n.\nb\n") {
		t.Errorf("SMTP session:\n%s\nwant three recipients and the whole body", text)
	}
	l.Close() // a process that another test is starting has the socket for a moment longer
	pacetest.Eventually(t, "without a server the program's error is told", func() bool {
		err := s.take(t.Context(), m)
		return err != nil && err.Error() == "exit status 1"
	})
}
