// Package api is a minimal Kubernetes API client that sends JSON over HTTPS. Object kinds are defined by its caller,
// agent/orchestrator/host/kubernetes. Credentials come only from the agent's pod or from an explicitly configured kubeconfig
// file, and client-go handles them.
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
	"strings"
	"time"
)

// Object is a Kubernetes object in generic JSON form.
type Object = map[string]any

// Resource identifies a resource type in one namespace.
type Resource struct {
	Version   string // "v1", or with the group: "apps/v1"
	Plural    string // as in paths: "statefulsets"
	Namespace string
}

// Error is an error response. Reason is the API's status reason, such as NotFound or Forbidden.
type Error struct {
	Code            int
	Reason, Message string
}

func (e *Error) Error() string { return e.Message }

// Is reports whether err is an Error with the given reason, such as "NotFound".
func Is(err error, reason string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Reason == reason
}

// IsTransient reports whether err is transient: the server is unreachable or overloaded, or asks for a retry.
func IsTransient(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return err != nil
	}
	// The server also returns 500 during an etcd leader election.
	return e.Code == http.StatusTooManyRequests || e.Code >= http.StatusInternalServerError || e.Reason == "Conflict"
}

// FieldManager is the agent's field manager name for server-side apply.
const FieldManager = "foreshadow"

const requestTimeout = 30 * time.Second

// Client is a client of one API server. It is safe for concurrent use.
type Client struct {
	server    string // without a trailing slash
	http      *http.Client
	namespace string
	inPod     bool
}

// InPod reports whether the client uses the service account of the agent's pod.
func (c *Client) InPod() bool { return c.inPod }

// Namespace returns the namespace of the agent's pod or of the kubeconfig context.
func (c *Client) Namespace() string { return cmp.Or(c.namespace, "default") }

// Apply creates or updates an object, like kubectl apply --server-side --force-conflicts.
func (c *Client) Apply(ctx context.Context, r Resource, name string, o any) error {
	query := url.Values{"fieldManager": {FieldManager}, "force": {"true"}}
	return c.do(ctx, http.MethodPatch, r.path(name), query, o, nil)
}

// Patch applies a JSON merge patch to an object.
func (c *Client) Patch(ctx context.Context, r Resource, name string, patch Object) error {
	return c.do(ctx, http.MethodPatch, r.path(name), nil, mergePatch(patch), nil)
}

// PatchStatus applies a JSON merge patch to an object's status. If the patch names a resource version, it must match.
func (c *Client) PatchStatus(ctx context.Context, r Resource, name string, patch Object) error {
	return c.do(ctx, http.MethodPatch, r.path(name)+"/status", nil, mergePatch(patch), nil)
}

type mergePatch Object

// Get reads an object.
func (c *Client) Get(ctx context.Context, r Resource, name string, into any) error {
	return c.do(ctx, http.MethodGet, r.path(name), nil, nil, into)
}

// List decodes the objects that match a label selector, such as "a=b,c=d", into a struct with the field Items.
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

// Delete requests the deletion of an object, which may complete later. A missing object is not an error. options holds
// the API's DeleteOptions, or is nil.
func (c *Client) Delete(ctx context.Context, r Resource, name string, options Object) error {
	if err := c.do(ctx, http.MethodDelete, r.path(name), nil, options, nil); !Is(err, "NotFound") {
		return err
	}
	return nil
}

func (r Resource) path(name string) string {
	root := "/apis/"
	if r.Version == "v1" {
		root = "/api/"
	}
	collection := root + r.Version + "/namespaces/" + url.PathEscape(r.Namespace) + "/" + r.Plural
	return strings.TrimSuffix(collection+"/"+url.PathEscape(name), "/")
}

func (c *Client) do(ctx context.Context, method, path string, query url.Values, body, into any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := c.request(ctx, method, path+"?"+query.Encode(), body)
	if err != nil {
		return err
	}

	answer, err := c.http.Do(r)
	if err != nil {
		return fmt.Errorf("call the Kubernetes API: %w", err)
	}
	defer answer.Body.Close()

	if answer.StatusCode >= 300 {
		return readError(answer)
	}
	if into == nil {
		_, err = io.Copy(io.Discard, answer.Body) // so that the connection can be reused
		return err
	}
	if err := json.NewDecoder(answer.Body).Decode(into); err != nil {
		return fmt.Errorf("read Kubernetes API response: %w", err)
	}
	return nil
}

func (c *Client) request(ctx context.Context, method, path string, body any) (*http.Request, error) {
	content, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	content = bytes.TrimPrefix(content, []byte("null")) // a nil body is empty
	r, err := http.NewRequestWithContext(ctx, method, c.server+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json")
	r.Header.Set("Content-Type", "application/json")
	if _, merge := body.(mergePatch); merge {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	} else if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/apply-patch+yaml") // JSON is valid YAML
	}
	return r, nil
}

// readError parses a Status object. For other responses, such as a proxy's, it uses the HTTP status.
func readError(answer *http.Response) error {
	var status Error
	code := answer.StatusCode
	if json.NewDecoder(io.LimitReader(answer.Body, 1<<20)).Decode(&status) != nil || status.Message == "" {
		return &Error{Code: code, Reason: http.StatusText(code), Message: "the Kubernetes API returned " + http.StatusText(code)}
	}
	return &Error{Code: cmp.Or(status.Code, code), Reason: status.Reason, Message: status.Message}
}
