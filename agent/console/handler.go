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

// page makes what a page shows, for a login in a database. It names the template and gives its data; an error without
// data takes the place of the page.
type page func(v *view) (template string, data any, err error)

// handler routes requests. What changes nothing is a GET; the others, signing in and out and reading a text of DDL, are
// refused when another site's page sends them.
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
				WithHint("Try again when the agent has seen those of the primary."))
			return
		}
		http.Redirect(w, r, at(all[0], ""), http.StatusSeeOther)
	})
	mux.HandleFunc("GET /database", func(w http.ResponseWriter, r *http.Request) { // the picker
		http.Redirect(w, r, at(r.FormValue("name"), ""), http.StatusSeeOther)
	})
	for pattern, make := range pages {
		mux.HandleFunc(pattern, s.show(make))
	}
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, frame{}, sqlerr.New(sqlerr.UndefinedObject, "there is no page %s", cut(r.URL.Path, 100)))
	})
	return s.guard(http.NewCrossOriginProtection().Handler(mux))
}

// guard sets the headers of every answer, and refuses names of hosts that only a page of somebody else's can have led
// to this host (DNS rebinding).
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
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		next.ServeHTTP(w, r)
	})
}

// maxForm is the most bytes of a form.
const maxForm = 1 << 20

// local says whether a Host header names this host itself.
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

// cached is for what is the same for everybody.
func cached(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=300")
		next.ServeHTTP(w, r)
	})
}

// pageTime is the most time that the statements of a page take together.
const pageTime = 30 * time.Second

// show makes a page for who has signed in; others are led to the form. The statements end when the browser leaves.
func (s *Server) show(make page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, ok := s.visitor(w, r)
		if !ok {
			return
		}
		database := r.PathValue("database")
		if !slices.Contains(s.o.Databases(), database) {
			s.fail(w, r, frame{}, sqlerr.New(sqlerr.InvalidCatalogName, "database \"%s\" does not exist", cut(database, 100)))
			return
		}
		around := frame{User: who.user, Database: database, Databases: s.o.Databases()}
		ctx, cancel := context.WithTimeout(r.Context(), pageTime)
		defer cancel()
		select {
		case s.pages <- struct{}{}:
			defer func() { <-s.pages }()
		case <-ctx.Done():
			s.fail(w, r, around, sqlerr.New(sqlerr.TooManyConnections, "too many pages are being made").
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

// statusOf is the HTTP status for an error of SQL.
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
