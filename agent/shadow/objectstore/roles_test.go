package objectstore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// onlyHost refuses every request that is not for the test's own server.
type onlyHost string

func (h onlyHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != string(h) {
		return nil, fmt.Errorf("request for %s, which is not the test's server", r.URL.Host)
	}
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}

// TestCredentialSourceFollowsEnvironment checks which source of credentials is used, against a mock of the credential
// services on loopback.
func TestCredentialSourceFollowsEnvironment(t *testing.T) {
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := func(id string) {
			fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": "s", "Token": "t", "Expiration": "2100-01-01T00:00:00Z"}`, id)
		}
		switch r.URL.Path {
		case "/container":
			key("container " + r.Header.Get("Authorization"))
		case credentials.TokenPath:
			fmt.Fprint(w, "session")
		case credentials.DefaultIAMSecurityCredsPath:
			fmt.Fprint(w, "role")
		case credentials.DefaultIAMSecurityCredsPath + "role":
			key("instance " + r.Header.Get(credentials.TokenRequestHeader))
		default:
			http.NotFound(w, r)
		}
	}))
	defer mock.Close()

	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock.URL)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("pod"), 0o600); err != nil {
		t.Fatal(err)
	}

	within := &credentials.CredContext{Client: &http.Client{Transport: onlyHost(mock.Listener.Addr().String())}}
	expect := func(o Options, want string) {
		t.Helper()
		if got, err := login(o).GetWithContext(within); err != nil || got.AccessKeyID != want {
			t.Errorf("key %q, want %q: %v", got.AccessKeyID, want, err)
		}
	}

	role := Options{InstanceRole: true}
	expect(Options{}, "")
	expect(role, "instance session")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", mock.URL+"/container")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", "task")
	expect(role, "container task")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", "")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token)
	expect(Options{}, "container pod")
	t.Setenv("AWS_ACCESS_KEY_ID", "static")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	expect(role, "static")
}
