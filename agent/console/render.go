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

// templates combines the shared templates with each page's "main" and "title".
var templates = parsePages()

func parsePages() map[string]*template.Template {
	shared := template.Must(template.New("").Funcs(templateFuncs).ParseFS(pageFiles, "pages/frame.html", "pages/parts.html"))
	all := map[string]*template.Template{}
	for _, name := range []string{"limits", "tables", "series", "chart", "requests", "request", "instances", "instance",
		"risk", "audit", "sign-in", "error"} {
		t := template.Must(shared.Clone())
		all[name] = template.Must(t.ParseFS(pageFiles, "pages/"+name+".html"))
	}
	return all
}

// frame is the data of the layout around every page. User is empty before sign-in.
type frame struct {
	Page, User, Database string
	Databases            []string
	Data                 any
	Notices              []*sqlerr.Error
}

// render writes a page. Output is buffered, so that a template error can still be reported.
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

func (s *Server) fail(w http.ResponseWriter, r *http.Request, around frame, err error) {
	around.Data = sqlerr.From(err)
	s.render(w, r, statusOf(err), "error", around)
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

func signInURL(then string) string {
	if then == "/" {
		return "/sign-in"
	}
	return "/sign-in?" + url.Values{"then": {then}}.Encode()
}
