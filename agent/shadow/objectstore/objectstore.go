// Package objectstore stores files in an S3-compatible bucket. Package agent passes it to the shadow, which keeps a
// copy of its history there.
package objectstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Options holds the location of the storage and the credentials.
type Options struct {
	URL             string // s3://BUCKET/PREFIX
	Endpoint        string // https://HOST:PORT, or http:// without TLS; empty = Amazon S3
	Region          string
	CredentialsFile string // AWS credentials file with profile "default"; empty = the environment
	CAFile          string // CA certificate of the endpoint (PEM); empty = system roots
	InstanceRole    bool   // without other credentials, use the EC2 metadata service
}

// Store is a prefix in a bucket. Its methods may be called concurrently.
type Store struct {
	client         *minio.Client
	bucket, prefix string
}

// retries is the number of attempts per request. It is low because callers retry and log too.
const retries = 3

// ParseURL splits s3://BUCKET/PREFIX.
func ParseURL(text string) (bucket, prefix string, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", "", errors.New("the URL is not of the form s3://BUCKET/PREFIX") // the URL may contain a secret
	}
	if prefix = strings.Trim(u.Path, "/"); prefix != "" {
		prefix += "/"
	}
	return u.Host, prefix, nil
}

// New returns a Store without contacting the storage.
func New(o Options) (*Store, error) {
	bucket, prefix, err := ParseURL(o.URL)
	if err != nil {
		return nil, err
	}
	o.Endpoint = cmp.Or(o.Endpoint, "https://s3.amazonaws.com")
	u, err := url.Parse(o.Endpoint)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || strings.Trim(u.Path, "/") != "" {
		return nil, errors.New("the endpoint is not of the form https://HOST:PORT")
	}

	secure := u.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, fmt.Errorf("open object storage: %w", err)
	}
	transport.DialContext = withIdleTimeout(transport.DialContext, maxIdle)
	if err := trust(transport, o.CAFile); err != nil {
		return nil, err
	}

	c, err := minio.New(u.Host, &minio.Options{Creds: login(o), Secure: secure, Transport: transport,
		Region: cmp.Or(o.Region, os.Getenv("AWS_REGION")), MaxRetries: retries})
	if err != nil {
		return nil, fmt.Errorf("open object storage: %w", err)
	}
	return &Store{client: c, bucket: bucket, prefix: prefix}, nil
}

// login finds the credentials: in the file, through a pod's web identity, in the environment, or from the role of the
// container or the EC2 instance. The instance's metadata service is contacted only if the settings ask for it.
func login(o Options) *credentials.Credentials {
	switch {
	case o.CredentialsFile != "":
		return credentials.NewFileAWSCredentials(o.CredentialsFile, "default")
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return credentials.New(&credentials.IAM{Endpoint: os.Getenv("AWS_ENDPOINT_URL_STS"), Region: o.Region})
	case os.Getenv("AWS_ACCESS_KEY_ID")+os.Getenv("AWS_ACCESS_KEY") != "":
		return credentials.NewEnvAWS()
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "":
		return credentials.NewIAM("") // EKS Pod Identity and ECS; the library reads the address from these variables
	case o.InstanceRole:
		return credentials.NewIAM(strings.TrimRight(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"))
	default:
		return credentials.NewEnvAWS() // anonymous
	}
}

func trust(t *http.Transport, file string) error {
	if file == "" {
		return nil
	}
	pem, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the storage's certificate authority: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return fmt.Errorf("%s has no certificate (PEM)", file)
	}
	if t.TLSClientConfig == nil {
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	t.TLSClientConfig.RootCAs = pool
	return nil
}

// Below returns the Store for a nested prefix. The parts may contain any characters.
func (s *Store) Below(parts ...string) *Store {
	below := *s
	for _, p := range parts {
		below.prefix += "=" + url.PathEscape(p) + "/" // "=" keeps a part from being ".."
	}
	return &below
}

// String returns the s3:// URL of the prefix.
func (s *Store) String() string { return "s3://" + s.bucket + "/" + s.prefix }

// putOptions adds the checksum that a bucket with Object Lock requires.
var putOptions = minio.PutObjectOptions{SendContentMd5: true}

// Put uploads a file atomically.
func (s *Store) Put(ctx context.Context, name, file string) error {
	_, err := s.client.FPutObject(ctx, s.bucket, s.prefix+name, file, putOptions)
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return wrapError("store", name, err)
}

// Read opens an object and returns its ETag. A missing object is fs.ErrNotExist.
func (s *Store) Read(ctx context.Context, name string) (io.ReadCloser, string, error) {
	o, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, "", wrapError("read", name, err)
	}
	info, err := o.Stat()
	if err != nil {
		return nil, "", wrapError("read", name, errors.Join(err, o.Close()))
	}
	return o, info.ETag, nil
}

// Swap replaces a small object if it has the given ETag, or creates it if tag is empty, and returns the new ETag. ok is
// false if another writer came first. Without conditional writes, the comparison and the write are separate steps.
func (s *Store) Swap(ctx context.Context, name string, content []byte, tag string) (now string, ok bool, err error) {
	o := ifUnchanged(tag)
	now, err = s.write(ctx, name, content, o)

	if unsupported := isUnsupported(err); unsupported || isConflict(err) && tag != "" {
		current, statErr := s.client.StatObject(ctx, s.bucket, s.prefix+name, minio.StatObjectOptions{})
		if statErr != nil && errorResponse(statErr).Code != minio.NoSuchKey {
			return "", false, wrapError("read", name, statErr)
		}
		if current.ETag != tag {
			return "", false, nil
		}

		if unsupported {
			o = putOptions
		} else {
			// Some Ceph gateways match only an unquoted ETag. The library always quotes it, but shares this slice.
			o.Header()["If-Match"][0] = tag
		}
		now, err = s.write(ctx, name, content, o)
	}

	if isConflict(err) {
		return "", false, nil
	}
	return now, err == nil, wrapError("store", name, err)
}

func (s *Store) write(ctx context.Context, name string, content []byte, o minio.PutObjectOptions) (string, error) {
	info, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(content), int64(len(content)), o)
	return info.ETag, err
}

// ifUnchanged returns the options of a write that requires an ETag, or no object if tag is empty.
func ifUnchanged(tag string) minio.PutObjectOptions {
	o := putOptions
	if tag == "" {
		o.SetMatchETagExcept("*")
	} else {
		o.SetMatchETag(tag)
	}
	return o
}

func isConflict(err error) bool {
	status := errorResponse(err).StatusCode
	return status == http.StatusPreconditionFailed || status == http.StatusConflict
}

func isUnsupported(err error) bool {
	r := errorResponse(err)
	return r.StatusCode == http.StatusNotImplemented || r.Code == "NotImplemented"
}

// Delete removes an object. A missing object is not an error.
func (s *Store) Delete(ctx context.Context, name string) error {
	return wrapError("delete", name, s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
}

// List returns the names of the objects under the prefix.
func (s *Store) List(ctx context.Context) (names []string, err error) {
	for o := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix, Recursive: true}) {
		if o.Err != nil {
			return nil, wrapError("list", "", o.Err)
		}
		names = append(names, strings.TrimPrefix(o.Key, s.prefix))
	}
	return names, ctx.Err() // the library ends a canceled listing without an error
}

// Try creates, reads, replaces, lists and deletes a test object. exclusive is false if the storage ignores or rejects
// conditional writes.
func (s *Store) Try(ctx context.Context) (exclusive bool, err error) {
	probe := *s
	probe.prefix += "check-" + rand.Text() // keeps the listing short
	const name = ".txt"
	content := []byte("foreshadow check")
	if _, _, err = probe.Swap(ctx, name, content, ""); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, probe.Delete(ctx, name)) }()

	r, tag, err := probe.Read(ctx, name)
	if err != nil {
		return false, err
	}
	defer r.Close()
	if b, err := io.ReadAll(r); err != nil || !bytes.Equal(b, content) {
		return false, errors.Join(errors.New("the object storage returned different content than was stored"), err)
	}
	if _, ok, err := probe.Swap(ctx, name, []byte("replaced"), tag); !ok {
		return false, errors.Join(errors.New("could not replace an object by its ETag (If-Match)"), err)
	}
	if names, err := probe.List(ctx); !slices.Contains(names, name) {
		return false, errors.Join(errors.New("could not list a stored object"), err)
	}

	exclusive = true
	for _, outdated := range []string{tag, ""} {
		_, err := probe.write(ctx, name, content, ifUnchanged(outdated))
		exclusive = exclusive && isConflict(err)
	}
	_, err = probe.write(ctx, name, content, putOptions)
	return exclusive, wrapError("store", name, err)
}

func errorResponse(err error) (r minio.ErrorResponse) {
	_ = errors.As(err, &r)
	return r
}

// wrapError reduces a storage error to its status, code and message. The library's errors also show the request.
func wrapError(what, name string, err error) error {
	if err == nil {
		return nil
	}
	r := errorResponse(err)
	switch {
	case r.Code == minio.NoSuchKey:
		return fmt.Errorf("%s %s: %w", what, name, fs.ErrNotExist)
	case r.StatusCode != 0:
		return fmt.Errorf("%s %s: the object storage answers %d %s: %s", what, name, r.StatusCode, r.Code, r.Message)
	}
	return fmt.Errorf("%s %s: %w", what, name, err)
}

// maxIdle is how long a request or response of any size may stall.
const maxIdle = time.Minute

type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// withIdleTimeout wraps a dialer so that its connections time out when idle.
func withIdleTimeout(dial dialer, most time.Duration) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &idle{c, most}, nil
	}
}

type idle struct {
	net.Conn
	most time.Duration
}

func (c *idle) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.most)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write also extends the deadline of a pending Read.
func (c *idle) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.most)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
