// Package api speaks with an API server of Kubernetes: the few verbs that the agent needs, as JSON over HTTPS. It
// knows no kinds of objects; agent/orchestrator/kubernetes does. It reads credentials from the pod that the agent runs
// in, or from a kubeconfig file that the operator names, and from nowhere else.
package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// Object is an object as JSON has it.
type Object = map[string]any

// Resource is a kind of objects in one namespace.
type Resource struct {
	Version   string // "v1", or with the group: "apps/v1"
	Plural    string // as in paths: "statefulsets"
	Namespace string
}

// Error is an answer that refuses a request. Reason is the API's own word, such as NotFound or Forbidden.
type Error struct {
	Code            int
	Reason, Message string
}

func (e *Error) Error() string { return e.Message }

// Is says whether an error is an answer with a reason, such as "NotFound".
func Is(err error, reason string) bool {
	var e *Error
	return errors.As(err, &e) && e.Reason == reason
}

// Away says whether an error tells nothing of the request: the server cannot be reached, has too much to do, or asks to
// try again.
func Away(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return err != nil
	}
	// 500 is also what it says while etcd changes its leader
	return e.Code == http.StatusTooManyRequests || e.Code >= http.StatusInternalServerError || e.Reason == "Conflict"
}

// FieldManager is the name under which the API server notes which fields are ours.
const FieldManager = "foreshadow"

// patience is how long the API server may take to answer.
const patience = 30 * time.Second

// Client is a connection to an API server. Its methods may be called concurrently.
type Client struct {
	server    string // without a trailing slash
	http      *http.Client
	token     func() (string, error) // nil without one
	namespace string
	inPod     bool
}

// InPod says whether the credentials are those of the pod that the agent runs in.
func (c *Client) InPod() bool { return c.inPod }

// Namespace is that of the agent's own pod, or the one that the kubeconfig names.
func (c *Client) Namespace() string { return cmp.Or(c.namespace, "default") }

// Apply creates an object or changes those of its fields that it names, as kubectl apply --server-side does. It takes
// over fields that others have set.
func (c *Client) Apply(ctx context.Context, r Resource, name string, o any) error {
	query := url.Values{"fieldManager": {FieldManager}, "force": {"true"}}
	return c.do(ctx, http.MethodPatch, r.path(name), query, o, nil)
}

// Get reads an object.
func (c *Client) Get(ctx context.Context, r Resource, name string, into any) error {
	return c.do(ctx, http.MethodGet, r.path(name), nil, nil, into)
}

// List reads the objects with given labels, such as "a=b,c=d", into a struct with the field Items.
func (c *Client) List(ctx context.Context, r Resource, labels string, into any) error {
	return c.do(ctx, http.MethodGet, r.path(""), url.Values{"labelSelector": {labels}}, nil, into)
}

// LastEvent returns the message of the newest event of an object with the given reason; it is empty if there is none.
func (c *Client) LastEvent(ctx context.Context, r Resource, name, reason string) (message string, err error) {
	var object struct{ Metadata struct{ UID string } }
	if err := c.Get(ctx, r, name, &object); err != nil {
		return "", err
	}
	var events struct {
		Items []struct{ Message, LastTimestamp string }
	}
	query := url.Values{"fieldSelector": {"involvedObject.uid=" + object.Metadata.UID + ",reason=" + reason}}
	err = c.do(ctx, http.MethodGet, Resource{"v1", "events", r.Namespace}.path(""), query, nil, &events)
	newest := ""
	for _, e := range events.Items {
		if e.LastTimestamp >= newest { // RFC 3339 in UTC
			message, newest = e.Message, e.LastTimestamp
		}
	}
	return message, err
}

// Delete asks for the end of an object. That there is none is no error. The object is gone when Get does not find it any
// more. options are those of the API's DeleteOptions, or nil.
func (c *Client) Delete(ctx context.Context, r Resource, name string, options Object) error {
	if err := c.do(ctx, http.MethodDelete, r.path(name), nil, options, nil); !Is(err, "NotFound") {
		return err
	}
	return nil
}

// path is that of an object, or of all without a name.
func (r Resource) path(name string) string {
	root := "/apis/"
	if r.Version == "v1" {
		root = "/api/"
	}
	path := root + r.Version + "/namespaces/" + url.PathEscape(r.Namespace) + "/" + r.Plural
	if name == "" {
		return path
	}
	return path + "/" + url.PathEscape(name)
}

// do sends a request and reads the answer.
func (c *Client) do(ctx context.Context, method, path string, query url.Values, body, into any) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	answer, err := c.send(ctx, method, path, query, body)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if into == nil {
		_, err = io.Copy(io.Discard, answer.Body) // so that the connection can be used again
		return err
	}
	if err := json.NewDecoder(answer.Body).Decode(into); err != nil {
		return fmt.Errorf("read answer of the Kubernetes API: %w", err)
	}
	return nil
}

// send returns answers that are no errors.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, body any) (*http.Response, error) {
	var content io.Reader
	if o, ok := body.(Object); body != nil && (!ok || o != nil) {
		raw, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(raw)
	}
	r, err := http.NewRequestWithContext(ctx, method, c.server+path+"?"+query.Encode(), content)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json")
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/apply-patch+yaml") // of which JSON is a part
	}
	if c.token != nil {
		token, err := c.token()
		if err != nil {
			return nil, err
		}
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return nil, fmt.Errorf("ask the Kubernetes API: %w", err)
	}
	if answer.StatusCode < 300 {
		return answer, nil
	}
	defer func() { _ = answer.Body.Close() }()
	raw, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<20)) // what came tells enough
	return nil, readError(answer.StatusCode, raw)
}

// readError reads a Status of the API, or makes one where something else has answered.
func readError(code int, raw []byte) error {
	var status struct {
		Code            int
		Reason, Message string
	}
	if json.Unmarshal(raw, &status) != nil || status.Message == "" {
		return &Error{Code: code, Reason: http.StatusText(code), Message: "the Kubernetes API answers " + http.StatusText(code)}
	}
	return &Error{Code: cmp.Or(status.Code, code), Reason: status.Reason, Message: status.Message}
}
