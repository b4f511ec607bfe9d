package console

import (
	"bytes"
	"context"
	"embed"
	"html/template"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/console/style"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// handler routes requests. The POST requests (sign-in, sign-out and DDL assessment) are rejected if they are
// cross-origin.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /style.css", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=300")
		http.ServeContent(w, r, "style.css", time.Time{}, strings.NewReader(style.CSS))
	})

	mux.HandleFunc("GET /sign-in", s.signInForm)
	mux.HandleFunc("POST /sign-in", s.signIn)
	mux.HandleFunc("POST /sign-out", s.signOut)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		all := s.o.Databases()
		if len(all) == 0 {
			s.fail(w, frame{}, sqlerr.New(sqlerr.CannotConnectNow, "no database is followed yet").
				WithHint("Try again when the agent has found the primary's databases."))
			return
		}
		http.Redirect(w, r, pageURL(all[0], ""), http.StatusSeeOther)
	})

	mux.HandleFunc("GET /database", func(w http.ResponseWriter, r *http.Request) { // the database selector
		http.Redirect(w, r, pageURL(r.FormValue("name"), ""), http.StatusSeeOther)
	})
	for pattern, p := range pages {
		mux.HandleFunc(pattern, s.show(p))
	}
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, frame{}, sqlerr.New(sqlerr.UndefinedObject, "there is no page %s", truncate(100, r.URL.Path)))
	})
	return s.guard(http.NewCrossOriginProtection().Handler(mux))
}

// guard sets the security headers. On loopback it also rejects non-local Host headers, to prevent DNS rebinding.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; "+
			"base-uri 'none'; frame-ancestors 'none'")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if s.loopback && !local(r.Host) {
			http.Error(w, "This console is open to browsers on its own host only: use localhost or 127.0.0.1 as its name.",
				http.StatusMisdirectedRequest)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
		next.ServeHTTP(w, r)
	})
}

const maxFormBytes = 1 << 20

// local reports whether a Host header names the loopback interface.
func local(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if strings.EqualFold(host, "localhost") {
		return true
	}
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil && addr.IsLoopback()
}

// pageTimeout is the timeout for all queries of a page together.
const pageTimeout = 30 * time.Second

// show renders a page for a signed-in user and redirects others to the sign-in form. Queries are canceled if the
// browser disconnects.
func (s *Server) show(p page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, ok := s.visitor(w, r)
		if !ok {
			return
		}
		database := r.PathValue("database")
		if !slices.Contains(s.o.Databases(), database) {
			s.fail(w, frame{}, sqlerr.New(sqlerr.InvalidCatalogName, "database \"%s\" does not exist", truncate(100, database)))
			return
		}

		around := frame{User: who.user, Database: database, Databases: s.o.Databases()}
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		select {
		case s.pages <- struct{}{}:
			defer func() { <-s.pages }()
		case <-ctx.Done():
			s.fail(w, around, sqlerr.New(sqlerr.TooManyConnections, "too many pages are being rendered").
				WithHint("Try again in a moment."))
			return
		}

		conn, err := s.o.Authenticator.Connect(ctx, session.Startup{User: who.user, Database: database, Params: settings,
			Remote: r.RemoteAddr, TLS: r.TLS != nil})
		if err != nil {
			s.fail(w, around, err)
			return
		}
		defer func() { _ = conn.Close() }()

		v := &view{reader: &reader{ctx: ctx, session: conn, database: database}, request: r, Database: database,
			Now: time.Now().UTC()}
		around.Data, around.Notices = v, func() []*sqlerr.Error { return v.notices }
		if p.data != nil {
			around.Data, err = p.data(v)
		}
		if err != nil {
			s.fail(w, around, err)
			return
		}
		s.render(w, http.StatusOK, p.template, around)
	}
}

func statusOf(err error) int {
	switch sqlerr.Code(err) {
	case sqlerr.UndefinedObject, sqlerr.UndefinedTable, sqlerr.InvalidCatalogName:
		return http.StatusNotFound
	case sqlerr.InsufficientPrivilege, sqlerr.InvalidAuthorization, sqlerr.InvalidPassword:
		return http.StatusForbidden
	case sqlerr.InvalidParameterValue:
		return http.StatusBadRequest
	case sqlerr.CannotConnectNow, sqlerr.TooManyConnections, sqlerr.QueryCanceled, sqlerr.AdminShutdown:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

//go:embed pages/*.html
var pageFiles embed.FS

// templates combines the shared templates with each page's "main" and "title".
var templates = parsePages()

func parsePages() map[string]*template.Template {
	shared := template.Must(template.New("").Option("missingkey=zero").Funcs(templateFuncs).
		ParseFS(pageFiles, "pages/frame.html", "pages/parts.html"))
	all := map[string]*template.Template{}
	files, _ := fs.Glob(pageFiles, "pages/*.html") // the pattern is valid
	for _, file := range files {
		all[strings.TrimSuffix(path.Base(file), ".html")] = template.Must(template.Must(shared.Clone()).ParseFS(pageFiles, file))
	}
	return all
}

// frame is the data of the layout around every page. User is empty before sign-in.
type frame struct {
	Page, User, Database string
	Databases            []string
	Data                 any
	Main                 template.HTML          // the output of the page's template
	Notices              func() []*sqlerr.Error // complete once Main is rendered; nil without a session
}

// render writes a page. Output is buffered, so that a template error can still be reported.
func (s *Server) render(w http.ResponseWriter, status int, name string, f frame) {
	text, err := executePage(name, f)
	if err != nil {
		s.o.Log.Error("cannot write a page", "page", name, "error", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(text)
}

// executePage runs the page's template before the frame's, which shows the notices of the page's queries.
func executePage(name string, f frame) ([]byte, error) {
	var main, text bytes.Buffer
	if err := templates[name].ExecuteTemplate(&main, "main", f.Data); err != nil {
		return nil, err
	}

	f.Page, f.Main = name, template.HTML(main.String())
	err := templates[name].ExecuteTemplate(&text, "frame", f)
	return text.Bytes(), err
}

func (s *Server) fail(w http.ResponseWriter, around frame, err error) {
	around.Data = sqlerr.From(err)
	s.render(w, statusOf(err), "error", around)
}

// pageURL returns the URL of a database's page. params are name-value pairs.
func pageURL(database, page string, params ...string) string {
	values := url.Values{}
	for i := 0; i+1 < len(params); i += 2 {
		if params[i+1] != "" {
			values.Set(params[i], params[i+1])
		}
	}
	address := "/db/" + url.PathEscape(database) + "/" + page
	if len(values) > 0 {
		address += "?" + values.Encode()
	}
	return address
}
