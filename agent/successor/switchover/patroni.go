package switchover

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"foreshadow/sql/sqlerr"
)

// TLSFiles are PEM files for connections to Patroni's REST API. Each may be empty.
type TLSFiles struct{ CA, Cert, Key string }

// client reads the files for each request, so that renewed certificates take effect.
func (f TLSFiles) client() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		pem, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, fmt.Errorf("read successor.patroni-ca-file: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate (PEM)", f.CA)
		}
	}
	if f.Cert != "" || f.Key != "" {
		cert, err := tls.LoadX509KeyPair(f.Cert, cmp.Or(f.Key, f.Cert))
		if err != nil {
			return nil, fmt.Errorf("read successor.patroni-cert-file and its key: %w", err)
		}
		config.Certificates = []tls.Certificate{cert}
	}
	return &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config,
		DisableKeepAlives: true}}, nil
}

// patroniAPI switches over through Patroni's REST API.
type patroniAPI struct {
	url string
	tls TLSFiles
}

func (patroniAPI) names() (manager, command string) { return "Patroni", "patronictl list" }

func (p patroniAPI) request(ctx context.Context, method, path string, body any) (int, []byte, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(p.url, "/")+path, bytes.NewReader(text))
	if err != nil {
		return 0, nil, err
	}
	client, err := p.tls.client()
	if err != nil {
		return 0, nil, err
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, nil, fmt.Errorf("ask Patroni: %w", err)
	}
	defer answer.Body.Close()
	const longest = 1 << 20
	response, err := io.ReadAll(io.LimitReader(answer.Body, longest))
	return answer.StatusCode, response, err
}

func (p patroniAPI) members(ctx context.Context) (c cluster, err error) {
	status, response, err := p.request(ctx, http.MethodGet, "/cluster", nil)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("ask Patroni for its cluster: status %d: %s", status, oneLine(string(response)))
	}
	if err == nil {
		err = json.Unmarshal(response, &c)
	}
	return c, err
}

func (p patroniAPI) switchOver(ctx context.Context, c cluster, to string) error {
	status, response, err := p.request(ctx, http.MethodPost, "/switchover", map[string]string{"leader": c.leader().Name, "candidate": to})
	switch {
	case err != nil || status < http.StatusMultipleChoices:
		return err
	case status >= http.StatusInternalServerError && !bytes.HasPrefix(response, []byte("Switchover failed")):
		// Patroni or a proxy has stopped waiting, or a write to the configuration store was not confirmed.
		return errors.New(oneLine(string(response)))
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "Patroni did not switch: %s", oneLine(string(response)))
}
