package masking

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"foreshadow/sql/quote"
)

// statements are what texts become. Guillemets stand for the masked value of what is in them. The text itself follows
// if more of it changes than that.
var statements = [][2]string{
	{"SELECT 1 FROM people WHERE form->'name'->>'«annsmith»' = '«deputy»' AND form->'state'->>'annsmith' = 'deputy'"},
	{"SELECT * FROM people WHERE email = '«alice@example.org»' AND state = 'new' AND id = 123456"},
	{"SELECT 1   FROM t  \nWHERE lower(p.email) IN ('«a@b.org»', '«c@d.org»')",
		"SELECT 1 /* for alice */ FROM t -- alice\nWHERE lower(p.email) IN ('a@b.org', 'c@d.org')"},
	{"INSERT INTO people (id, email, state) VALUES (1, '«a@b.org»', 'new'), ($1, '«it's»', 'old')",
		"INSERT INTO people (id, email, state) VALUES (1, 'a@b.org', 'new'), ($1, 'it''s', 'old')"},
	{"UPDATE people SET state = 'old', email = '«x'y»' WHERE phone = «4915551234» LIMIT 20000",
		"UPDATE people SET state = 'old', email = E'x\\'y' WHERE phone = 4915551234 LIMIT 20000"},
	{"SELECT email, '«alice»', 12, «1234567» FROM people"},
	{"SELECT date_trunc('month', at), to_char(at, 'YYYY') FROM t WHERE at > now() - interval '1 day' OR at < now() - " +
		"'2 days'::interval"},
	{"SELECT data->>'name' FROM people WHERE data->>'name' = '«alice»' AND data @> '{\"name\": \"«alice»\"}'"},
	{"SELECT * FROM people WHERE id BETWEEN 10000 AND 20000 AND email LIKE '«alice%»' AND state = ANY (ARRAY['new', " +
		"'old'])"},
	{"ALTER ROLE alice PASSWORD '«hunter22»'"},
	{"SET TimeZone = 'UTC'; SET app.login = '«alice»'"},
	{"DO $x$ BEGIN PERFORM f('«alice»'); END $x$"},
	{"COPY people FROM '«/home/alice/list»'"},
	{"SELECT * FROM people WHERE email ~ '^[a-z]+@' AND email ~ '«alice»'"},
	{"SELECT * FROM people WHERE email = '«cut off»'",
		"SELECT * FROM people WHERE email = 'cut off"},
}

// definitions are parts of a schema.
var definitions = [][2]string{
	{"-- Name: people\nCREATE TABLE public.people (\n id integer DEFAULT nextval('s'::regclass) NOT NULL,\n email text " +
		"DEFAULT '«a@b.org»'::text,\n state text DEFAULT 'new'::text,\n CONSTRAINT c CHECK ((email ~ '[a-z]'::text))\n);"},
	{"ALTER TABLE ONLY public.people ALTER COLUMN email SET DEFAULT '«bob»'::text;"},
	{"COMMENT ON COLUMN public.people.state IS '«ask alice»';"},
	{"CREATE VIEW v AS SELECT 'label' AS kind FROM people WHERE ((email = '«bob»'::text) AND (state = 'new'::text));"},
	{"CREATE INDEX i ON public.people USING btree (id) WHERE (email <> '«bob»'::text);"},
	{"CREATE VIEW v AS SELECT (phone * 12), (email || ' (old)'::text) FROM people WHERE ((length(email) > 10) AND " +
		"('«bob»'::text = ANY (email)));"},
	{"CREATE VIEW v AS SELECT CASE email WHEN '«bob»'::text THEN 'x'::text WHEN '«eve»'::text THEN 'y'::text END FROM " +
		"people WHERE (email IS DISTINCT FROM '«ann»'::text);"},
	{"CREATE INDEX i ON public.people USING btree (((data ->> 'name'::text))) WHERE ((split_part(email, '@'::text, 2) " +
		"= '«corp»'::text) AND ((data #>> '{a,b}'::text[]) = '«bob»'::text));"},
	{"CREATE VIEW v AS SELECT 1 FROM people WHERE (((form ->> 'state'::text) = 'new'::text) AND ((form ->> " +
		"'name'::text) = '«bob»'::text) AND (initial = '«bob»'::text));"},
	{"CREATE VIEW v AS SELECT people.email AS contact FROM people; CREATE VIEW w AS SELECT 1 FROM v WHERE (contact = " +
		"'«bob»'::text);"},
	{"CREATE TABLE public.people (\n email text,\n boss boolean GENERATED ALWAYS AS ((email = '«bob»'::text)) " +
		"STORED\n);"},
	{"CREATE TABLE public.people (\n email character varying(80) DEFAULT '«bob»'::character varying,\n phone bigint " +
		"DEFAULT '«4915551234»'::bigint,\n form jsonb DEFAULT jsonb_build_object('name', '«bob»')\n);"},
	{"CREATE FUNCTION public.f(email text DEFAULT '«bob»'::text, OUT p_phone bigint, state text DEFAULT 'new'::text, " +
		"to_whom text DEFAULT '«ann@example.org»'::text) RETURNS bigint LANGUAGE sql AS $$ SELECT 1 $$;"},
	{"CREATE DOMAIN public.mail AS character varying(80) DEFAULT '«bob»'::character varying\n\tCONSTRAINT c CHECK " +
		"(((VALUE)::text ~ '@'::text));"},
	{"CREATE DOMAIN public.other AS text DEFAULT 'bob'::text;"},
	{"ALTER TABLE public.people ADD CONSTRAINT c CHECK ((email <> '«bob»'::text)) NOT VALID;"},
	{"CREATE POLICY p ON public.people USING ((email = '«bob»'::text)) WITH CHECK (((email <> '«eve»'::text) AND (state " +
		"= 'new'::text)));"},
	{"CREATE TRIGGER t BEFORE UPDATE OF email ON public.people FOR EACH ROW WHEN ((new.email = '«bob»'::text)) EXECUTE " +
		"FUNCTION public.f('email', '«bob»', 'people_id_seq', '2 days', '', 'true');"},
	{"CREATE TRIGGER t BEFORE INSERT ON public.people FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger('v', " +
		"'pg_catalog.english', 'email');"},
	{"CREATE TRIGGER t BEFORE INSERT ON public.plain FOR EACH ROW EXECUTE FUNCTION public.f('x', '«bob@example.org»');"},
	{"CREATE INDEX i ON public.people USING btree (COALESCE(email, '«bob»'::text), round(amount, 2), " +
		"regexp_replace(email, '«bob»'::text, 'x'::text, 'g'::text));"},
	{"CREATE RULE r AS ON INSERT TO public.plain DO INSERT INTO public.people (id, email, state) VALUES (1, " +
		"lower('«BOB»'::text), 'new'::text);"},
	{"CREATE VIEW v AS SELECT '«bob»'::text AS email, 'x'::text AS kind;"},
	{"CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$ DECLARE v_email text := '«bob»'; n varchar(9) := 'x'; BEGIN " +
		" INSERT INTO people (id, email) VALUES (1, '«bob»'); INSERT INTO people (state, email) SELECT 'new', '«bob»' " +
		"FROM t WHERE x = 'y'; NEW.email := '«eve»'; END $$;",
		"CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$ DECLARE v_email text := 'bob'; n varchar(9) := 'x'; BEGIN" +
			"/* for bob */ INSERT INTO people (id, email) VALUES (1, 'bob'); INSERT INTO people (state, email) SELECT 'new', " +
			"'bob' FROM t WHERE x = 'y'; NEW.email := 'eve'; END $$;"},
	{"CREATE FUNCTION f() RETURNS void LANGUAGE plperl AS $$ # don't tell «bob@example.org»\n return \"x\"; $$;"},
	{"CREATE FUNCTION f() RETURNS void LANGUAGE plpython3u AS '«if who == \"bob\": pass»';"},
	{"CREATE TYPE hue AS ENUM (\n 'red',\n 'green'\n);"},
	{"CREATE FUNCTION f() RETURNS text LANGUAGE sql AS $$ SELECT 'x' FROM people WHERE email = '«bob»' $$;"},
}

// original is the text before it is masked.
func original(c [2]string) string {
	return cmp.Or(c[1], strings.NewReplacer("«", "", "»", "").Replace(c[0]))
}

var marked = regexp.MustCompile(`«[^»]*»`)

func TestConstantsAreMaskedLikeTheirColumns(t *testing.T) {
	t.Parallel()
	m, err := New(Plan{Tables: []Table{{Relation: "public.people", Open: []string{"id", "state", "at"}, Columns: []Column{
		{Name: "email", Type: "text", Using: "email", Domains: []string{"public.mail"}}, {Name: "phone", Type: "int8", Using: "default"}, {Name: "data",
			Type: "jsonb", Using: "default"},
		{Name: "form", Type: "jsonb", Using: "paths 'name'"}, {Name: "initial", Type: "text", Using: "default"}}}}}, key)
	if err != nil {
		t.Fatal(err)
	}

	p := newPermuter(key)
	expand := func(s string) string {
		return marked.ReplaceAllStringFunc(s, func(part string) string {
			masked := quote.Standard(string(p.text(nil, []byte(strings.Trim(part, "«»")))))
			return masked[1 : len(masked)-1]
		})
	}

	for i, c := range slices.Concat(statements, definitions) {
		got := m.Statement(original(c))
		if i >= len(statements) {
			got = m.Definition(original(c))
		}
		if got != expand(c[0]) {
			t.Errorf("%s\nbecame %s\nwant   %s", original(c), got, expand(c[0]))
		}
	}
}

// FuzzStatement checks that no text breaks the rewriter, since a statement may be cut off anywhere.
func FuzzStatement(f *testing.F) {
	for _, c := range slices.Concat(statements, definitions) {
		f.Add(original(c))
	}
	m, err := New(Plan{}, key)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(_ *testing.T, sql string) {
		m.Statement(sql)
		m.Definition(sql)
		_, _ = ParseRule(sql)
		listed(parse(sql), "value")
		condition{masked: map[string]*Column{"value": {family: textual}}}.preserved(parse(sql))
	})
}
