package console

import (
	"bytes"
	"embed"
	"html/template"
	"net/http"
	"net/url"

	"foreshadow/sql/sqlerr"
)

//go:embed pages/*.html
var pageFiles embed.FS

// templates have what all pages share; each page adds its own "main" and "title".
var templates = parsePages()

func parsePages() map[string]*template.Template {
	shared := template.Must(template.New("").Funcs(words).ParseFS(pageFiles, "pages/frame.html", "pages/parts.html"))
	all := map[string]*template.Template{}
	for _, name := range []string{"limits", "tables", "series", "chart", "requests", "request", "instances", "instance",
		"risk", "audit", "sign-in", "error"} {
		t := template.Must(shared.Clone())
		all[name] = template.Must(t.ParseFS(pageFiles, "pages/"+name+".html"))
	}
	return all
}

// frame is what stands around every page. User is empty for who has not signed in.
type frame struct {
	Page, User, Database string
	Databases            []string
	Data                 any
	Notices              []*sqlerr.Error
}

// render writes a page. Nothing has been written before, so that an error of a template can still be told.
func (s *Server) render(w http.ResponseWriter, r *http.Request, status int, name string, f frame) {
	f.Page = name
	var text bytes.Buffer
	if err := templates[name].ExecuteTemplate(&text, "frame", f); err != nil {
		s.o.Log.Error("cannot write a page", "page", name, "error", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		_, _ = w.Write(text.Bytes())
	}
}

// fail tells of an error in the place of a page.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, around frame, err error) {
	around.Data = sqlerr.From(err)
	s.render(w, r, statusOf(err), "error", around)
}

// at is the address of a page of a database, with parameters as pairs of name and value.
func at(database, page string, params ...string) string {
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

func signInURL(then string) string {
	if then == "/" {
		return "/sign-in"
	}
	return "/sign-in?" + url.Values{"then": {then}}.Encode()
}
