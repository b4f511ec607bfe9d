package console

import (
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/sql/sqlerr"
)

// maxPassword limits the input to password hashing.
const maxPassword = 1024

// cookieName includes the port, because browsers share cookies across a host's ports, where several consoles may run.
// With TLS, the __Host- prefix stops other hosts in the domain from setting the cookie.
func (s *Server) cookieName(r *http.Request) string {
	name := "foreshadow-" + (&url.URL{Host: r.Host}).Port()
	if s.loopback {
		return name
	}
	return "__Host-" + name
}

func (s *Server) setCookie(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{Name: s.cookieName(r), Value: value, Path: "/", MaxAge: seconds, HttpOnly: true,
		Secure: !s.loopback, SameSite: http.SameSiteStrictMode})
}

// visitor returns the request's sign-in. A sign-in ends when its login is removed or its password changes.
func (s *Server) visitor(w http.ResponseWriter, r *http.Request) (who visit, ok bool) {
	cookie, err := r.Cookie(s.cookieName(r))
	if err == nil {
		who, ok = s.visits.find(cookie.Value, time.Now())
	}
	if ok {
		verifier, err := s.o.Authenticator.PasswordVerifier(r.Context(), who.user)
		if err != nil {
			s.fail(w, frame{}, err)
			return who, false
		}
		if verifier == who.verifier {
			return who, true
		}
		s.visits.end(cookie.Value)
	}
	then := "/"
	if r.Method == http.MethodGet {
		then = r.URL.RequestURI()
	}
	http.Redirect(w, r, "/sign-in?then="+url.QueryEscape(then), http.StatusSeeOther)
	return who, false
}

// signInForm is the data of the sign-in page.
type signInForm struct{ User, Then, Error, Hint string }

func (s *Server) signInForm(w http.ResponseWriter, r *http.Request) {
	s.render(w, http.StatusOK, "sign-in", frame{Data: signInForm{Then: localRedirect(r.FormValue("then"))}})
}

func (s *Server) signIn(w http.ResponseWriter, r *http.Request) {
	user, password, then := r.PostFormValue("user"), r.PostFormValue("password"), localRedirect(r.PostFormValue("then"))
	var verifier string
	var err error = sqlerr.New(sqlerr.InvalidPassword, "a login and its password are needed")
	if user != "" && len(user) <= maxPassword && password != "" && len(password) <= maxPassword {
		verifier, err = s.o.Authenticator.SignIn(r.Context(), user, password, r.RemoteAddr)
	}
	if err != nil {
		e := sqlerr.From(err)
		s.render(w, statusOf(err), "sign-in", frame{Data: signInForm{truncate(100, user), then, e.Message, e.Hint}})
		return
	}
	if old, err := r.Cookie(s.cookieName(r)); err == nil {
		s.visits.end(old.Value)
	}
	s.setCookie(w, r, s.visits.begin(user, verifier, time.Now()), int(visitTime.Seconds()))
	http.Redirect(w, r, then, http.StatusSeeOther)
}

func (s *Server) signOut(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(s.cookieName(r)); err == nil {
		s.visits.end(cookie.Value)
	}
	s.setCookie(w, r, "", -1)
	http.Redirect(w, r, "/sign-in", http.StatusSeeOther)
}

// localRedirect returns address if it is a local path and "/" otherwise, to prevent open redirects.
func localRedirect(address string) string {
	if !strings.HasPrefix(address, "/") || strings.HasPrefix(address, "//") || strings.ContainsAny(address, "\\\r\n\t") {
		return "/"
	}
	return address
}

// The idle timeout and maximum lifetime of a sign-in, and the number of sign-ins per login.
const (
	idleTime  = time.Hour
	visitTime = 12 * time.Hour
	maxVisits = 10
)

// visit is a browser sign-in.
type visit struct {
	user     string
	verifier string // the verifier at sign-in
	begun    time.Time
	seen     time.Time
}

type cookieHash [sha256.Size]byte

func hashOf(cookie string) cookieHash { return sha256.Sum256([]byte(cookie)) }

// visits stores sign-ins by cookie hash. The zero value is ready to use.
type visits struct {
	mu  sync.Mutex
	all map[cookieHash]*visit
}

// begin starts a visit and returns its cookie. If the login has too many visits, the oldest ends.
func (v *visits) begin(user, verifier string, now time.Time) (cookie string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.all == nil {
		v.all = map[cookieHash]*visit{}
	}
	maps.DeleteFunc(v.all, func(_ cookieHash, other *visit) bool { return other.expired(now) })
	own := slices.DeleteFunc(slices.Collect(maps.Keys(v.all)), func(key cookieHash) bool { return v.all[key].user != user })
	if len(own) >= maxVisits {
		delete(v.all, slices.MinFunc(own, func(a, b cookieHash) int { return v.all[a].begun.Compare(v.all[b].begun) }))
	}
	cookie = rand.Text()
	v.all[hashOf(cookie)] = &visit{user: user, verifier: verifier, begun: now, seen: now}
	return cookie
}

func (v *visit) expired(now time.Time) bool {
	return now.Sub(v.seen) > idleTime || now.Sub(v.begun) > visitTime
}

// find returns a cookie's visit and resets its idle timeout.
func (v *visits) find(cookie string, now time.Time) (found visit, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	known := v.all[hashOf(cookie)]
	if known == nil || known.expired(now) {
		delete(v.all, hashOf(cookie))
		return visit{}, false
	}
	known.seen = now
	return *known, true
}

func (v *visits) end(cookie string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.all, hashOf(cookie))
}
