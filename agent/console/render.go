package console

import (
	"bytes"
	"cmp"
	"embed"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"

	"foreshadow/sql/sqlerr"
)

//go:embed pages/*.html
var pageFiles embed.FS

// templates combines the shared templates with each page's "main" and "title".
var templates = parsePages()

func parsePages() map[string]*template.Template {
	shared := template.Must(template.New("").Funcs(templateFuncs).ParseFS(pageFiles, "pages/frame.html", "pages/parts.html"))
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
	f.Page = name
	var main, text bytes.Buffer
	err := templates[name].ExecuteTemplate(&main, "main", f.Data)
	f.Main = template.HTML(main.String())
	if err := cmp.Or(err, templates[name].ExecuteTemplate(&text, "frame", f)); err != nil {
		s.o.Log.Error("cannot write a page", "page", name, "error", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(text.Bytes())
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
