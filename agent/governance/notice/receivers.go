package notice

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/kernel"
	"foreshadow/cluster/textfile"
)

// webhook posts notices according to Standard Webhooks 1.0.0, for which signature verification libraries exist in many
// languages.
type webhook struct{ to, secretFile string }

func newWebhook(o Options) (receiver, error) {
	w := webhook{o.Webhook, o.SecretFile}
	_, err := w.keys()
	return w, errors.Join(post.Check(o.Webhook), err)
}

func (w webhook) take(ctx context.Context, m *message) error {
	keys, err := w.keys()
	if err != nil {
		return err
	}
	body, at := post.Line(m), strconv.FormatInt(time.Now().Unix(), 10)
	header := http.Header{"Webhook-Id": {m.Key}, "Webhook-Timestamp": {at}}
	signatures := ""
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%s.%s", m.Key, at, body)
		signatures += " v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	if signatures != "" {
		header.Set("Webhook-Signature", signatures[1:])
	}
	return post.JSON(ctx, w.to, body, header)
}

// keys rereads the secrets for each post, so they can be rotated. Every secret in the file signs.
func (w webhook) keys() (keys [][]byte, err error) {
	if w.secretFile == "" {
		return nil, nil
	}
	text, err := textfile.Read(w.secretFile)
	if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}

	for _, line := range bytes.Fields(text) {
		coded, ok := bytes.CutPrefix(line, []byte("whsec_"))
		if !ok {
			keys = append(keys, line)
			continue
		}
		key, err := base64.StdEncoding.DecodeString(string(coded))
		if err != nil {
			return nil, errors.New("the text after whsec_ in the secret is not base64")
		}
		keys = append(keys, key)
	}

	if len(keys) == 0 {
		return nil, errors.New("the secret file is empty")
	}
	return keys, nil
}

const commandTimeout = time.Minute

// command runs a user's command with the notice as JSON on standard input, and its main fields in environment variables
// for shell scripts. Text for people is sanitized for terminals; the statement is passed unchanged.
type command struct {
	text    string
	timeout time.Duration
}

func newCommand(o Options) (receiver, error) { return command{o.Command, commandTimeout}, nil }

func (c command) take(ctx context.Context, m *message) error {
	cmd := exec.Command("/bin/sh", "-c", c.text)
	cmd.Env = append(os.Environ(), "NOTICE_ID="+m.Key, "NOTICE_AGENT="+m.Agent, "NOTICE_TOPIC="+m.Topic,
		"NOTICE_OBJECT="+m.Object, "NOTICE_SUBJECT="+post.Visible(m.Subject), "NOTICE_WHY="+post.Visible(m.Text),
		"NOTICE_STATEMENT="+m.Statement, "NOTICE_AT="+m.At.UTC().Format(time.RFC3339))
	return run(ctx, cmd, append(post.Line(m), '\n'), c.timeout)
}

// failure is a failed command. Its output may contain secrets, so it appears only in the log.
type failure struct {
	error
	output string
}

// LogValue includes the command's output.
func (f failure) LogValue() slog.Value { return slog.StringValue(f.Error() + ": " + f.output) }

// run runs a command with the given input. It kills the process group on timeout and on exit.
func run(ctx context.Context, cmd *exec.Cmd, input []byte, timeout time.Duration) error {
	// Pdeathsig fires when the starting thread exits, not only when the process does.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	out := &tail{}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), out, out
	cmd.SysProcAttr = kernel.WithParentDeathSignal(&syscall.SysProcAttr{Setpgid: true}, syscall.SIGKILL)
	cmd.WaitDelay = time.Second // for children that keep the output pipe open
	if err := cmd.Start(); err != nil {
		return err
	}

	end := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	late := time.AfterFunc(timeout, end)
	stop := context.AfterFunc(ctx, end)
	err := cmd.Wait()
	inTime := late.Stop()
	stop()
	end()
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case !inTime:
		err = fmt.Errorf("it took longer than %v", timeout)
	}
	return failure{err, strings.ToValidUTF8(string(out.text), "?")}
}

// tail keeps the last 1000 bytes written.
type tail struct{ text []byte }

func (t *tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-1000):]
	return len(p), nil
}
