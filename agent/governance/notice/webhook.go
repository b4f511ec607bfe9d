package notice

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"foreshadow/agent/governance/notice/post"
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
	text, err := os.ReadFile(w.secretFile)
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
