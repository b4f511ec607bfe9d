package console

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

// browser keeps a cookie, and sends it with its requests.
type browser struct {
	t      *testing.T
	server *Server
	cookie string
}

func start(t *testing.T) (*fake, *browser) {
	t.Helper()
	f := newFake(t)
	s, err := New(Options{Addr: "127.0.0.1:0", Authenticator: f, Databases: func() []string { return []string{"shop", "a/b ü"} },
		Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return f, &browser{t: t, server: s}
}

// ask sends a request; headers are pairs of name and value. A form makes it a POST.
func (b *browser) ask(path string, form url.Values, headers ...string) *http.Response {
	b.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}

	r := httptest.NewRequest(method, "http://localhost:6547"+path, strings.NewReader(form.Encode()))
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if b.cookie != "" {
		r.Header.Set("Cookie", b.cookie)
	}

	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}

	w := httptest.NewRecorder()
	b.server.http.Handler.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		b.cookie = c.Name + "=" + c.Value
	}
	return w.Result()
}

func (b *browser) signIn(password string) *http.Response {
	return b.ask("/sign-in", url.Values{"user": {"analyst"}, "password": {password}, "then": {"/db/shop/tables"}})
}

func text(t *testing.T, r *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// inline is what the content security policy forbids, and what text of users must never become.
var inline = regexp.MustCompile(`<script|<style|<iframe|<[^>]* (on[a-z]+|style)=|javascript:`)

func TestPagesEscapeTextAndStaySmallAndReadOnly(t *testing.T) {
	t.Parallel()
	f, b := start(t)
	f.many = 60
	b.signIn("secret")
	for pattern := range pages {
		method, path, _ := strings.Cut(pattern, " ")
		path = strings.NewReplacer("{database}", "shop", "{id}", "17", "{name}", url.PathEscape(hostile)).Replace(path)
		if strings.HasSuffix(path, "/chart") {
			path += "?series=" + url.QueryEscape("volume.rows:"+hostile)
		}
		if strings.HasSuffix(path, "/tables") {
			path += "?find=" + url.QueryEscape(hostile)
		}
		var form url.Values
		if method == http.MethodPost {
			form = url.Values{"ddl": {"DROP TABLE a; --" + hostile}}
		}

		r := b.ask(path, form)
		page := text(t, r)
		if r.StatusCode != http.StatusOK || strings.Contains(page, `class="failure"`) {
			t.Errorf("%s: status = %d, want 200 and no failure:\n%s", pattern, r.StatusCode, page)
		}
		if found := inline.FindString(page); found != "" {
			t.Errorf("%s contains %q, want no inline script or style", pattern, found)
		}
		if len(page) > 100_000 {
			t.Errorf("%s has %d bytes, want at most 100,000", pattern, len(page))
		}

		for name, want := range map[string]string{"Cache-Control": "no-store", "Referrer-Policy": "no-referrer",
			"X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY"} {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s: %s = %q, want %q", pattern, name, got, want)
			}
		}
		if csp := r.Header.Get("Content-Security-Policy"); !strings.HasPrefix(csp, "default-src 'none';") || strings.Contains(csp, "unsafe") {
			t.Errorf("%s: policy = %q, want default-src 'none' and nothing unsafe", pattern, csp)
		}
	}

	b.ask("/db/shop/chart?series=key.last:public.events.id", nil) // has a limit of its own
	files, _ := os.ReadDir("queries")
	for _, file := range files {
		if !slices.Contains(f.ran, strings.TrimSuffix(file.Name(), ".sql")) {
			t.Errorf("no page reads %s", file.Name())
		}
	}

	for _, s := range f.opened {
		if s.User != "analyst" || s.Database != "shop" || s.Params["default_transaction_read_only"] != "on" {
			t.Errorf("session = %+v, want a read-only one of analyst in shop", s)
		}
	}
}

func TestPagesShowTheirContentsInOrder(t *testing.T) {
	t.Parallel()
	f, b := start(t)
	b.signIn("secret")
	expect := func(path string, parts ...string) {
		t.Helper()
		page := text(t, b.ask("/db/shop/"+path, nil))
		rest := page
		for _, part := range parts {
			var found bool
			if _, rest, found = strings.Cut(rest, part); !found {
				t.Fatalf("%q lacks %q in its place:\n%s", path, part, page)
			}
		}
	}

	expect("?find=x", "Limits by days left", "partitions until 1 Feb 2027", "partitions until 1 Mar 2027")
	expect("", "Needs attention", "Not examined", "Latest verdicts", "1 critical", "Key runs out.", `<svg class="plot wide"`, `class="capacity"`, "<summary>Fix",
		"SELECT fix FROM", "Limits by days left")
	expect("fleet", "on agent a", "Critical", "Primary", "20 s behind", "on agent b", "unknown", "not reporting",
		"Standby", "captured by agent a")
	expect("tables", "Growth", "+27 %", "6.2 MB")
	expect("series", "Query ID -18", "25 %", "<code>&#34;a&#39;&amp;&lt;script", "75 %", "6 ms")
	expect("requests/17", "What is being approved", "rows: about 12", "APPROVE REQUEST 17", "<details><summary>Full plan")
	expect("instances", `href="/db/shop/tests/1"`)
	expect("tests/1", "it blocks", "<code>long-lock</code>", "Cause", "Next", "max_block 1 s", "holds SHARE on",
		"Failed calls: 1 of 9", "Index Scan", "took 1.5 s")
	expect("instances/x", "matches the projection", "Latest test", "<dl>", "<details><summary>Checks (31)")
	f.answers["verdict"][1][2] = "2"
	expect("instances/x", "differs from the projection", "2 of 5")
	f.answers["findings"] = f.answers["findings"][:1]
	expect("", "No findings")
	f.notices = []*sqlerr.Error{sqlerr.Notice("findings are omitted")}
	expect("", "findings are omitted", "the list is incomplete")
	f.setAnswer("limits", "object")
	expect("?find=absent", "Nothing has “absent” in its name")
}

func TestIncompleteLimitsAreNotCalledOutOfSight(t *testing.T) {
	t.Parallel()
	f, b := start(t)
	b.signIn("secret")
	f.answers["limits"] = [][]string{{"limit_kind", "object", "p10", "unjudged", "current_value", "max_value", "unit", "note"},
		{"disk", "host", "", "", "", "2", "bytes", ""}}
	const well = "No limit is in sight"
	if page := text(t, b.ask("/db/shop/", nil)); !strings.Contains(page, well) {
		t.Errorf("complete answer without dates: want %q, got:\n%s", well, page)
	}
	f.notices = []*sqlerr.Error{sqlerr.Notice("limits are omitted %s", hostile)}
	if page := text(t, b.ask("/db/shop/", nil)); strings.Contains(page, well) || strings.Count(page, "limits are omitted") != 1 ||
		inline.MatchString(page) {
		t.Errorf("want the escaped notice once instead of %q, got:\n%s", well, page)
	}
	f.notices, f.answers["limits"][1][3] = nil, "1"
	if page := text(t, b.ask("/db/shop/", nil)); strings.Contains(page, well) || !strings.Contains(page, "too little history") {
		t.Errorf("want a note on the short history instead of %q, got:\n%s", well, page)
	}
}

func TestVisitLastsFromSignInToSignOutOrPasswordChange(t *testing.T) {
	t.Parallel()
	f, b := start(t)
	r := b.ask("/db/shop/tables?find=a", nil)
	if to := r.Header.Get("Location"); r.StatusCode != http.StatusSeeOther || to != "/sign-in?then=%2Fdb%2Fshop%2Ftables%3Ffind%3Da" {
		t.Errorf("without a cookie: got %d to %q, want 303 to the sign-in form", r.StatusCode, to)
	}
	if r = b.signIn("wrong"); r.StatusCode != http.StatusForbidden || b.cookie != "" {
		t.Errorf("wrong password: got %d and cookie %q, want 403 and none", r.StatusCode, b.cookie)
	}

	r = b.signIn("secret")
	cookie := r.Header.Get("Set-Cookie")
	if r.Header.Get("Location") != "/db/shop/tables" || !strings.Contains(cookie, "HttpOnly; SameSite=Strict") {
		t.Errorf("right password: got %d %v, want a redirect and a strict cookie", r.StatusCode, r.Header)
	}
	if r = b.ask("/db/shop/tables", nil); r.StatusCode != http.StatusOK {
		t.Errorf("status after signing in = %d, want 200", r.StatusCode)
	}
	if r = b.ask("/db/nothing/", nil); r.StatusCode != http.StatusNotFound {
		t.Errorf("status of an unknown database = %d, want 404", r.StatusCode)
	}

	f.passwords["analyst"] = "another"
	if r = b.ask("/db/shop/tables", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("status after a password change = %d, want 303", r.StatusCode)
	}
	b.signIn("another")
	before := b.cookie
	b.ask("/sign-out", url.Values{})
	b.cookie = before
	if r = b.ask("/db/shop/tables", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("status after signing out = %d, want 303", r.StatusCode)
	}
}

func TestCrossSiteAndMalformedRequestsAreRefused(t *testing.T) {
	t.Parallel()
	f, b := start(t)
	b.signIn("secret")
	for _, c := range []struct {
		path   string
		form   url.Values
		header []string
		status int
	}{
		{"/db/shop/", nil, []string{"Host", "rebound.example:6547"}, http.StatusMisdirectedRequest},
		{"/db/shop/", nil, []string{"Host", "127.0.0.1.example"}, http.StatusMisdirectedRequest},
		{"/db/shop/", nil, []string{"Host", "[::1]:6547"}, http.StatusOK},
		{"/db/shop/risk", url.Values{"ddl": {"DROP TABLE a"}}, []string{"Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		{"/db/shop/risk", url.Values{"ddl": {"DROP TABLE a"}}, []string{"Origin", "http://localhost:8080"}, http.StatusForbidden},
		{"/db/shop/risk", url.Values{"ddl": {strings.Repeat("x", maxScriptBytes+1)}}, nil, http.StatusBadRequest},
		{"/db/shop/risk", url.Values{"ddl": {strings.Repeat("x", maxFormBytes+1)}}, nil, http.StatusBadRequest},
		{"/sign-out", url.Values{}, []string{"Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
		{"/db/shop/", url.Values{}, nil, http.StatusMethodNotAllowed},
		{"/db/shop/requests/1'", nil, nil, http.StatusNotFound},
		{"/nothing", nil, nil, http.StatusNotFound},
	} {
		f.ran = nil
		r := b.ask(c.path, c.form, c.header...)
		if r.StatusCode != c.status || c.status != http.StatusOK && len(f.ran) > 0 {
			t.Errorf("%s %v: got status %d and queries %v, want %d and no query if refused",
				c.path, c.header, r.StatusCode, f.ran, c.status)
		}
	}

	for address, want := range map[string]string{"/db/a?b=c": "/db/a?b=c", "//evil.example": "/", "https://evil.example": "/",
		`/\evil.example`: "/", "": "/", "/\t/evil.example": "/"} {
		if got := localRedirect(address); got != want {
			t.Errorf("localRedirect(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestConsoleIsUnavailableUntilDatabaseIsFound(t *testing.T) {
	t.Parallel()
	_, b := start(t)
	b.server.o.Databases = func() []string { return nil }
	if r := b.ask("/", nil); r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("status = %d, want 503", r.StatusCode)
	}
}

func TestVisitsExpireAndAreLimitedPerLogin(t *testing.T) {
	t.Parallel()
	var v visits
	now := time.Now()
	other := v.begin("bob", "", now)
	first := v.begin("analyst", "", now)
	for i := range maxVisits {
		v.begin("analyst", "", now.Add(time.Duration(i+1)*time.Second))
	}
	if _, ok := v.find(first, now); ok || len(v.all) != maxVisits+1 {
		t.Errorf("oldest visit kept = %v among %d, want false among %d", ok, len(v.all), maxVisits+1)
	}
	if who, ok := v.find(other, now.Add(idleTime)); !ok || who.user != "bob" {
		t.Errorf("visit of another login = %q, %v, want bob, true", who.user, ok)
	}
	if _, ok := v.find(other, now.Add(2*idleTime+time.Second)); ok {
		t.Error("an idle visit is valid, want it expired")
	}
}

func TestInlineParamsQuotesStrings(t *testing.T) {
	t.Parallel()
	got := inlineParams("SELECT $1, $2 LIMIT $3", []any{`it's`, `a\b`, 50})
	if want := `SELECT 'it''s', E'a\\b' LIMIT 50`; got != want {
		t.Errorf("inlineParams = %q, want %q", got, want)
	}
}

func TestNetworkAddressRequiresTLS(t *testing.T) {
	t.Parallel()
	o := Options{Addr: "0.0.0.0:0", Authenticator: newFake(t), Databases: func() []string { return []string{"shop"} }, Log: slog.New(slog.DiscardHandler)}
	if _, err := New(o); err == nil {
		t.Fatal("New accepted a network address without TLS, want an error")
	}
	cert, key, err := auth.SelfSigned([]string{"db.example"}, time.Now(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}

	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	o.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }}
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- s.Run(ctx) }()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "db.example"}}
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	_, port, _ := net.SplitHostPort(s.listener.Addr().String())
	r, err := client.PostForm("https://127.0.0.1:"+port+"/sign-in", url.Values{"user": {"bob"}, "password": {"secret"}})
	if err != nil {
		t.Fatal(err)
	}

	_ = r.Body.Close()
	if cookie := r.Header.Get("Set-Cookie"); !strings.HasPrefix(cookie, "__Host-foreshadow-") || !strings.Contains(cookie, "; Secure;") {
		t.Errorf("cookie = %q, want the prefix __Host- and Secure", cookie)
	}
	transport.CloseIdleConnections()
	stop()
	if err := <-stopped; err != nil {
		t.Errorf("Run = %v, want nil", err)
	}
}
