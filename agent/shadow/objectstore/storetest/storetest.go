// Package storetest is an in-memory object storage for tests. It serves the S3 operations that agent/shadow/objectstore
// uses over HTTP, and can inject faults.
package storetest

import (
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Bucket is the only bucket.
const Bucket = "history"

// Server is a storage at URL.
type Server struct {
	URL string

	fault   atomic.Pointer[Fault]
	mu      sync.Mutex
	objects map[string][]byte
}

// Fault may respond to a request instead of the storage, or damage its objects.
type Fault func(w http.ResponseWriter, r *http.Request) (answered bool)

// Fail installs a fault; nil removes it.
func (s *Server) Fail(f Fault) { s.fault.Store(&f) }

// Start runs a storage until the test ends, and returns it with a credentials file.
func Start(t testing.TB) (s *Server, credentials string) {
	t.Helper()
	s = &Server{objects: map[string][]byte{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s, Credentials(t, "user", "secret")
}

// Credentials writes an AWS credentials file and returns its path.
func Credentials(t testing.TB, key, secret string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "credentials")
	text := "[default]\naws_access_key_id = " + key + "\naws_secret_access_key = " + secret + "\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Objects calls change with all objects by key. It may modify them.
func (s *Server) Objects(change func(map[string][]byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s.objects)
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if f := s.fault.Load(); f != nil && *f != nil && (*f)(w, r) {
		return
	}
	key, ok := strings.CutPrefix(r.URL.Path, "/"+Bucket+"/")
	if !ok && r.URL.Path != "/"+Bucket {
		Refuse(w, http.StatusNotFound, "NoSuchBucket")
		return
	}
	if key == "" && r.Method == http.MethodGet {
		s.list(w, r.URL.Query().Get("prefix"))
		return
	}
	body, err := content(r)
	if err != nil {
		Refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	now, exists := s.objects[key]
	switch r.Method {
	case http.MethodPut:
		if r.Header.Get("If-None-Match") == "*" && exists || r.Header.Get("If-Match") != "" && r.Header.Get("If-Match") != tag(now) {
			Refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		}
		s.objects[key] = body
		w.Header().Set("ETag", tag(body))
	case http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		if !exists {
			Refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		w.Header().Set("ETag", tag(now))
		w.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
		w.Header().Set("Content-Length", strconv.Itoa(len(now)))
		_, _ = w.Write(now)
	}
}

func tag(b []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(b)) }

// Refuse responds with an S3 error. It returns true, for use in a Fault.
func Refuse(w http.ResponseWriter, status int, code string) bool {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<Error><Code>"+code+"</Code><Message>"+code+"</Message></Error>")
	return true
}

// content reads a request body, which may use AWS's signed chunk encoding.
func content(r *http.Request) ([]byte, error) {
	if strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return io.ReadAll(httputil.NewChunkedReader(r.Body)) // the signatures are chunk extensions
	}
	return io.ReadAll(r.Body)
}

func (s *Server) list(w http.ResponseWriter, prefix string) {
	type object struct {
		Key  string
		Size int
	}
	answer := struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []object
	}{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if strings.HasPrefix(key, prefix) {
			answer.Contents = append(answer.Contents, object{key, len(s.objects[key])})
		}
	}
	w.Header().Set("Content-Type", "application/xml")
	_ = xml.NewEncoder(w).Encode(answer)
}
