// Package config holds every setting of the agent in one struct: flag over environment over file over default.
// The commands read it, package agent turns it into each package's own options; no other package sees it.
package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"foreshadow/agent/postgres/conninfo"
)

// Settings is what `foreshadow run` needs. Secrets are named as files, never given inline; a setting that may hold one all
// the same, as a command or a URL can, has the tag secret, and is not shown.
type Settings struct {
	Source    Source    `embed:"" prefix:"source-"`
	Server    Server    `embed:""`
	Shadow    Shadow    `embed:"" prefix:"shadow-"`
	Storage   Storage   `embed:"" prefix:"storage-"`
	Verify    Verify    `embed:"" prefix:"verify-"`
	Forecast  Forecast  `embed:"" prefix:"forecast-"`
	Cluster   Cluster   `embed:"" prefix:"cluster-"`
	Audit     Audit     `embed:"" prefix:"audit-"`
	Instances Instances `embed:"" prefix:"instances-"`
	Notices   Notices   `embed:"" prefix:"notices-"`
	Successor Successor `embed:"" prefix:"successor-"`
	Log       Log       `embed:"" prefix:"log-"`
}

// Source names the primary and how its log is read.
type Source struct {
	DSN          string `name:"dsn" help:"Connection string of the primary, without a password." placeholder:"DSN"`
	PasswordFile string `help:"File that holds the password of the primary's role; read at each connection." placeholder:"FILE"`
	// PasswordCommand is run by the shell; the password never stands in the settings.
	PasswordCommand string `secret:"" help:"Command of the shell that prints this password instead, such as a token that ends; run every five minutes." placeholder:"COMMAND"`
	// Databases are read through Names and All.
	Databases   []string `help:"Databases of the primary to follow, or all, which also finds new ones; the one of the connection string when empty." placeholder:"NAME"`
	Slot        string   `help:"Replication slot; further databases add their name to it." default:"foreshadow"`
	Publication string   `help:"Publication, created when missing." default:"foreshadow"`
	WALBudget   string   `name:"wal-budget" help:"Most log that the primary may keep for this agent; past it the slot is given up and every table copied again. 0 is without bound." default:"16GB" placeholder:"SIZE" off:"0"`
	Failover    bool     `help:"Let standbys keep a copy of the slot, so that capture goes on after a promotion (PostgreSQL 17 and newer)." default:"true" negatable:""`
	Triggers    bool     `help:"Create event triggers that let every schema change of the application succeed, where the agent's role is a superuser." default:"true" negatable:""`
	Copies      int      `help:"Sessions that copy tables at the same time, of all databases; 0 means one for each core, at most 4." default:"0"`
	// Renew costs the primary one small query, and a twentieth of the time at most for reading.
	Renew time.Duration `help:"How often tables without a replica identity are looked at, and read again if their rows changed; 0 is never." default:"10s" off:"0"`
}

// Server is where clients connect and what the agent keeps.
type Server struct {
	Listen      string `help:"Address for PostgreSQL clients." default:"127.0.0.1:6543" placeholder:"HOST:PORT"`
	AdminListen string `help:"Address for metrics and health over HTTP; empty turns it off." default:"127.0.0.1:6544" placeholder:"HOST:PORT" off:""`
	DataDir     string `help:"Folder for everything the agent keeps." default:"/var/lib/foreshadow" placeholder:"DIR"`
	TLSCertFile string `name:"tls-cert-file" help:"Server certificate (PEM); one is made when empty." placeholder:"FILE"`
	TLSKeyFile  string `name:"tls-key-file" help:"Key of the server certificate (PEM)." placeholder:"FILE"`
	UsersFile   string `help:"Reading logins of this host, and the accounts for the first start, as foreshadow passwd writes them." placeholder:"FILE"`
	PGBin       string `name:"pg-bin" help:"Folder of PostgreSQL's programs; found by itself when empty." placeholder:"DIR"`
	OSUser      string `name:"os-user" help:"Unprivileged account that PostgreSQL servers run under when the agent is root." default:"postgres"`

	ClientCAFile string `name:"client-ca-file" help:"Authority of clients' certificates (PEM), for logins that the users file gives a certificate's name." placeholder:"FILE"`

	ConsoleListen string `help:"Address of the web console; empty turns it off. Beyond the loopback interface it speaks TLS." default:"127.0.0.1:6547" placeholder:"HOST:PORT" off:""`
}

// Shadow bounds the embedded database.
type Shadow struct {
	Memory    string        `help:"Memory of the embedded database." default:"1GB" placeholder:"SIZE"`
	Threads   int           `help:"Threads of the embedded database; 0 means one for each core." default:"0"`
	Queries   int           `help:"Statements of clients that it computes at the same time, others wait; 0 means two for each core." default:"0"`
	Seal      time.Duration `help:"How often the history is sealed in segments, after which the primary may let go of its log." default:"10s"`
	MinFree   string        `help:"Capture pauses while less of the data folder's disk is free." default:"1GB" placeholder:"SIZE"`
	Keep      string        `help:"How much of every table's past is kept: an age such as 30d, a size such as 10GB, both as 30d+10GB, or all. The last ten seconds always stay." default:"all" placeholder:"LIMIT"`
	KeepTable []string      `help:"The same for one table, as schema.table=LIMIT." placeholder:"TABLE=LIMIT"`
}

// Storage is an object storage that has the history too.
type Storage struct {
	URL             string        `name:"url" help:"Place in an object storage that the history is copied to, as s3://BUCKET/PREFIX; empty is none." placeholder:"URL"`
	Endpoint        string        `help:"Address of the storage, such as https://minio.example:9000; Amazon's when empty." placeholder:"URL"`
	Region          string        `help:"Region of the bucket; AWS_REGION or the storage's answer when empty." placeholder:"NAME"`
	CredentialsFile string        `help:"File with the key, in the form of ~/.aws/credentials; the environment's AWS variables when empty." placeholder:"FILE"`
	InstanceRole    bool          `help:"Without other credentials, use the IAM role of the EC2 instance."`
	CAFile          string        `name:"ca-file" help:"Authority of the storage's certificate (PEM); the system's when empty." placeholder:"FILE"`
	Interval        time.Duration `help:"How often what was sealed is copied: what a lost host may cost." default:"1m"`
	Local           time.Duration `help:"Versions of rows that ended longer ago are only kept in the object storage, and read from there; 0 keeps all of them here too." default:"0" off:"0"`
	Cache           string        `help:"Most disk for what statements read from the object storage." default:"10GB" placeholder:"SIZE"`
	Iceberg         string        `help:"Place below which the change log of each database is an Apache Iceberg table, as s3://BUCKET/PREFIX; empty is none. It needs no storage.url." placeholder:"URL"`
	IcebergInterval time.Duration `help:"How often changes are appended to the Iceberg table." default:"10m"`
}

// Verify sets how often the shadow is compared with the primary, and what that may ask of it.
type Verify struct {
	Interval time.Duration `help:"Time between comparisons of all tables with the primary; 0 turns them off." default:"24h" off:"0"`
	Snapshot time.Duration `help:"How long the primary may have to keep one snapshot for a comparison." default:"2m"`
}

// Forecast sets how often the agent measures and predicts.
type Forecast struct {
	SampleInterval time.Duration `help:"Time between samples of the primary's statistics." default:"10s"`
	Interval       time.Duration `help:"Time between forecast runs." default:"15m"`
	Horizon        time.Duration `help:"Has no effect; the parameter horizon of a forecast's model decides." default:"9600h"`
	EventsFile     string        `help:"CSV file of known events that change the load, past and coming: name,start,end[,every]; an empty end is a deployment. Read at every run." placeholder:"FILE"`
}

// Cluster names the agents that decide together.
type Cluster struct {
	Name     string   `help:"Name of the cluster, as it stands in the agents' certificates." default:"foreshadow"`
	ID       string   `name:"id" help:"This agent's stable name." default:"agent-1"`
	Listen   string   `help:"Address for other agents." default:"127.0.0.1:6545" placeholder:"HOST:PORT"`
	Peers    []string `help:"All agents as id=host:port, this one included; empty means this agent alone." placeholder:"ID=ADDR"`
	CAFile   string   `name:"ca-file" help:"Certificate authority of the agents (PEM); one is made for a single agent." placeholder:"FILE"`
	CertFile string   `help:"This agent's certificate for other agents (PEM)." placeholder:"FILE"`
	KeyFile  string   `help:"Key of that certificate (PEM)." placeholder:"FILE"`
	Webhook  string   `secret:"" help:"URL that is told of requests as they change, as JSON; empty is none." placeholder:"URL"`
}

// Audit says where decisions, failed sign-ins and what governance refused are sent.
type Audit struct {
	File    string `help:"File that the audit trail is appended to, one JSON object a line; empty is none." placeholder:"FILE"`
	Syslog  string `help:"Syslog that it is sent to: /dev/log, tcp://HOST:PORT or tls://HOST:PORT; empty is none." placeholder:"ADDRESS"`
	Webhook string `secret:"" help:"URL that each of its entries is posted to, as JSON; empty is none." placeholder:"URL"`
}

// Instances bounds predictive instances.
type Instances struct {
	MaxSize           string        `help:"Largest size of an instance unless its request says less." default:"20GB" placeholder:"SIZE"`
	TTL               time.Duration `name:"ttl" help:"How long an instance lives unless its request says otherwise." default:"168h"`
	Masking           string        `help:"Which columns are masked unless a request says otherwise: rules for those with a rule, strict also for all others that can hold text or look personal." enum:"rules,strict" default:"rules"`
	Nice              int           `help:"How far builds of instances give way to other processes on the host: from 0, not at all, to 19." env:"FORESHADOW_INSTANCES_NICE" default:"10"`
	RequireActivation bool          `help:"Refuse instances until both accounts have activated them (set at the first start)."`
	Backend           string        `help:"Where instances run unless a request says otherwise: local, on the agent's host, or kubernetes." env:"FORESHADOW_INSTANCES_BACKEND" enum:"local,kubernetes" default:"local"`
	Kubeconfig        string        `help:"File that says how to reach Kubernetes, for an agent that runs in no pod of it." env:"FORESHADOW_INSTANCES_KUBECONFIG" placeholder:"FILE"`
	Namespace         string        `help:"Namespace of instances in Kubernetes; the agent's own when empty." placeholder:"NAME"`
	StorageClass      string        `help:"Storage class of their volumes; the cluster's default when empty." placeholder:"NAME"`
	PriorityClass     string        `help:"Priority class of their pods; the cluster's default when empty." placeholder:"NAME"`
	Image             string        `help:"Image with PostgreSQL that they run; the agent's own when empty." placeholder:"IMAGE"`
	Operator          string        `help:"Operator that runs them in Kubernetes: none, or cloudnativepg." enum:"none,cloudnativepg" default:"none"`
	RestoreCommand    string        `secret:"" help:"Command of the shell that restores your backup of the primary into the empty folder %d, for drills." placeholder:"COMMAND"`
}

// Notices says who is told when a policy fires, or cannot tell whether it should.
type Notices struct {
	Webhook    string `secret:"" help:"URL that each notice is posted to, as JSON; empty is none." placeholder:"URL"`
	SecretFile string `help:"File with the secret that signs what is posted there." placeholder:"FILE"`
	Command    string `secret:"" help:"Command of the shell that gets each notice on its standard input, as JSON; empty is none." placeholder:"COMMAND"`
	Mail       string `help:"Addresses that the host's sendmail takes notices to, comma-separated; empty is none." placeholder:"ADDRESS"`
}

// Successor bounds what a successor costs the primary, and says how the primary and its clients are led over to it.
type Successor struct {
	Dir       string        `help:"Folder for successors, on a disk that will hold the database; below the data folder when empty." placeholder:"DIR"`
	Listen    string        `help:"Address of a successor until it takes over." default:"127.0.0.1:6546" placeholder:"HOST:PORT"`
	WALKeep   string        `name:"wal-keep" help:"Most log that the primary may keep for a successor; past it the successor is built anew." default:"16GB" placeholder:"SIZE"`
	Rate      string        `help:"Most bytes a second that a successor copies from the primary while it is built; 0 is without bound." default:"0" placeholder:"SIZE" off:"0"`
	Stop      string        `secret:"" help:"Command of the shell that stops the primary cleanly, such as systemctl stop postgresql; its own pg_ctl when empty." placeholder:"COMMAND"`
	Start     string        `secret:"" help:"Command that starts the primary again after a switch that was given up; its own pg_ctl when empty." placeholder:"COMMAND"`
	Clients   string        `secret:"" help:"Command that leads clients to the new primary; it gets its address as HOST and PORT." placeholder:"COMMAND"`
	Pooler    string        `secret:"" help:"Connection string of PgBouncer's console, which holds clients back during the switch." placeholder:"DSN"`
	Patroni   string        `secret:"" help:"URL of Patroni's REST API, which is asked to switch where it runs the primary." placeholder:"URL"`
	Limit     time.Duration `help:"Longest time for a switch; past it the old primary goes on." default:"1m"`
	Rehearsed time.Duration `help:"How old the last rehearsal on a copy may be for a successor to be ready." default:"168h"`

	PatroniCAFile   string `name:"patroni-ca-file" help:"Certificate authority of Patroni's REST API (PEM); those of the system when empty." placeholder:"FILE"`
	PatroniCertFile string `help:"Client certificate for Patroni's REST API (PEM)." placeholder:"FILE"`
	PatroniKeyFile  string `help:"Private key of that certificate; in the certificate's file when empty." placeholder:"FILE"`
}

// Log sets what the agent writes to its standard error.
type Log struct {
	Level  string        `help:"Least level written." enum:"debug,info,warn,error" default:"info"`
	Format string        `help:"Form of a line." enum:"text,json" default:"text"`
	Slow   time.Duration `help:"Statements of clients that take at least so long are logged, without their text; 0 is none." default:"0" off:"0"`
}

// Check finds what flags alone cannot: a missing source, a password in the connection string, half a certificate.
func (s *Settings) Check() error {
	if s.Source.DSN == "" {
		return errors.New("no primary: set source.dsn in the file, FORESHADOW_SOURCE_DSN or --source-dsn")
	}
	if _, err := conninfo.Parse(s.Source.DSN); err != nil {
		return fmt.Errorf("source.dsn: %w", err)
	}
	if conninfo.HasPassword(s.Source.DSN) {
		return errors.New("source.dsn holds a password: put it into a file and name that as source.password-file")
	}
	if s.Source.PasswordFile != "" && s.Source.PasswordCommand != "" {
		return errors.New("source.password-file and source.password-command exclude each other")
	}
	if len(s.Source.Databases) > 1 && slices.Contains(s.Source.Databases, all) {
		return errors.New("source.databases: all stands alone, without other names")
	}
	if (s.Server.TLSCertFile == "") != (s.Server.TLSKeyFile == "") {
		return errors.New("tls-cert-file and tls-key-file go together")
	}
	if len(s.Cluster.Peers) > 0 && (s.Cluster.CAFile == "" || s.Cluster.CertFile == "" || s.Cluster.KeyFile == "") {
		return errors.New("several agents need cluster.ca-file, cluster.cert-file and cluster.key-file")
	}
	for _, p := range s.Cluster.Peers {
		if id, addr, ok := strings.Cut(p, "="); !ok || id == "" || addr == "" {
			return fmt.Errorf("cluster.peers: %q is not of the form id=host:port", p)
		}
	}
	if s.Storage.Local != 0 && (s.Storage.URL == "" || s.Storage.Local < time.Minute) {
		return errors.New("storage.local needs a storage.url, and is a minute at least")
	}
	if n := s.Instances.Nice; n < 0 || n > 19 {
		return fmt.Errorf("instances.nice: %d is not between 0 and 19", n)
	}
	return errors.Join(s.checkNumbers(), s.checkAddresses(), s.Shadow.check())
}

func (s *Settings) checkNumbers() (all error) {
	memory := s.Shadow.Memory
	if len(s.Source.Databases) == 0 && (memory == "" || duckDBMemory.MatchString(memory)) {
		memory = "0" // only several databases need a size, which they divide
	}
	for _, size := range []struct {
		key, value string
		least      float64 // a smaller number without a unit is a mistake
	}{
		{"source.wal-budget", s.Source.WALBudget, 16e6}, {"shadow.memory", memory, 16e6},
		{"shadow.min-free", s.Shadow.MinFree, 1e6}, {"storage.cache", s.Storage.Cache, 1e6},
		{"instances.max-size", s.Instances.MaxSize, 1e6}, {"successor.wal-keep", s.Successor.WALKeep, 16e6},
		{"successor.rate", s.Successor.Rate, 1e4},
	} {
		if err := checkSize(size.value, size.least); err != nil && (size.key != "storage.cache" || s.Storage.URL != "") {
			all = errors.Join(all, fmt.Errorf("%s: %w", size.key, err))
		}
	}
	counts := map[string]int{"source.copies": s.Source.Copies, "shadow.threads": s.Shadow.Threads,
		"shadow.queries": s.Shadow.Queries}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		if counts[key] < 0 {
			all = errors.Join(all, fmt.Errorf("%s: %d is negative", key, counts[key]))
		}
	}
	return all
}

func (s *Settings) checkAddresses() (all error) {
	addresses := [][2]string{{"admin-listen", s.Server.AdminListen}, {"console-listen", s.Server.ConsoleListen},
		{"cluster.listen", s.Cluster.Listen}, {"successor.listen", s.Successor.Listen}}
	if !strings.HasPrefix(s.Server.Listen, "unix:") && !strings.HasPrefix(s.Server.Listen, "/") { // not a socket
		addresses = append(addresses, [2]string{"listen", s.Server.Listen})
	}
	for _, peer := range s.Cluster.Peers {
		_, address, _ := strings.Cut(peer, "=")
		addresses = append(addresses, [2]string{"cluster.peers", address})
	}
	for _, a := range addresses {
		_, port, err := net.SplitHostPort(a[1])
		if err == nil {
			_, err = net.LookupPort("tcp", port)
		}
		if err != nil && a[1] != "" {
			all = errors.Join(all, fmt.Errorf("%s: %q is not of the form HOST:PORT, such as 127.0.0.1:6543", a[0], a[1]))
		}
	}
	for _, w := range [][2]string{{"cluster.webhook", s.Cluster.Webhook}, {"audit.webhook", s.Audit.Webhook},
		{"notices.webhook", s.Notices.Webhook}} {
		if u, err := url.Parse(w[1]); w[1] != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
			all = errors.Join(all, fmt.Errorf("%s is not an http or https URL", w[0])) // the value may hold a secret
		}
	}
	return all
}

func (s *Shadow) check() error {
	if _, _, err := ParseKeep(s.Keep); err != nil {
		return fmt.Errorf("shadow.keep: %w", err)
	}
	for _, t := range s.KeepTable {
		name, keep, ok := strings.Cut(t, "=")
		if schema, table, dot := strings.Cut(name, "."); !ok || !dot || schema == "" || table == "" {
			return fmt.Errorf("shadow.keep-table: %q is not of the form schema.table=LIMIT", t)
		}
		if _, _, err := ParseKeep(keep); err != nil {
			return fmt.Errorf("shadow.keep-table: %w", err)
		}
	}
	return nil
}

// Default gives the settings with every default filled in.
func Default() (*Settings, error) { return parsed() }

// Read gives the settings of a file as the agent takes them: the environment before the file, which File reads.
func Read(file kong.Resolver) (*Settings, error) {
	s, err := parsed(kong.Resolvers(file), kong.DefaultEnvars("FORESHADOW"))
	if err != nil {
		return nil, err
	}
	return s, s.Check()
}

func parsed(options ...kong.Option) (*Settings, error) {
	var s Settings
	k, err := kong.New(&s, append(options, Spellings()...)...)
	if err != nil {
		return nil, fmt.Errorf("read settings: %w", err)
	}
	if _, err := k.Parse(nil); err != nil {
		return nil, fmt.Errorf("read settings: %w", err)
	}
	return &s, nil
}
