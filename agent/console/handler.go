package console

import (
	"context"
	"embed"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

//go:embed style.css
var assets embed.FS

// page returns the template name and data of a page. If it returns an error, the error page is shown instead.
type page func(v *view) (template string, data any, err error)

// handler routes requests. The POST requests (sign-in, sign-out and DDL assessment) are rejected if they are
// cross-origin.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /style.css", cached(http.FileServerFS(assets)))
	mux.HandleFunc("GET /sign-in", s.signInForm)
	mux.HandleFunc("POST /sign-in", s.signIn)
	mux.HandleFunc("POST /sign-out", s.signOut)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		all := s.o.Databases()
		if len(all) == 0 {
			s.fail(w, r, frame{}, sqlerr.New(sqlerr.CannotConnectNow, "no database is followed yet").
				WithHint("Try again when the agent has found the primary's databases."))
			return
		}
		http.Redirect(w, r, pageURL(all[0], ""), http.StatusSeeOther)
	})
	mux.HandleFunc("GET /database", func(w http.ResponseWriter, r *http.Request) { // the database selector
		http.Redirect(w, r, pageURL(r.FormValue("name"), ""), http.StatusSeeOther)
	})
	for pattern, make := range pages {
		mux.HandleFunc(pattern, s.show(make))
	}
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, frame{}, sqlerr.New(sqlerr.UndefinedObject, "there is no page %s", truncate(r.URL.Path, 100)))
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

// cached allows caching of static assets.
func cached(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=300")
		next.ServeHTTP(w, r)
	})
}

// pageTimeout is the timeout for all queries of a page together.
const pageTimeout = 30 * time.Second

// show renders a page for a signed-in user and redirects others to the sign-in form. Queries are canceled if the
// browser disconnects.
func (s *Server) show(make page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, ok := s.visitor(w, r)
		if !ok {
			return
		}
		database := r.PathValue("database")
		if !slices.Contains(s.o.Databases(), database) {
			s.fail(w, r, frame{}, sqlerr.New(sqlerr.InvalidCatalogName, "database \"%s\" does not exist", truncate(database, 100)))
			return
		}
		around := frame{User: who.user, Database: database, Databases: s.o.Databases()}
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		select {
		case s.pages <- struct{}{}:
			defer func() { <-s.pages }()
		case <-ctx.Done():
			s.fail(w, r, around, sqlerr.New(sqlerr.TooManyConnections, "too many pages are being rendered").
				WithHint("Try again in a moment."))
			return
		}
		reader, err := open(ctx, s.o.Door, who.user, database, r.RemoteAddr, r.TLS != nil)
		if err != nil {
			s.fail(w, r, around, err)
			return
		}
		defer reader.close()
		name, data, err := make(&view{reader: reader, request: r, database: database, now: time.Now().UTC()})
		around.Data, around.Notices = data, reader.notices
		if err != nil {
			s.fail(w, r, around, err)
			return
		}
		s.render(w, r, http.StatusOK, name, around)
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
