package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// leastInterval is the smallest valid value of --sql-interval.
const leastInterval = 15 * time.Second

// A Config holds the settings of a [Sink]. It has no Validate method: an invalid setting turns
// the sink off, and the aggregator still serves.
type Config struct {
	// Server is the database. If it has no host, the sink is off.
	Server Server
	// Interval is the time between a node's rows. If it is 0, every slot is written.
	Interval time.Duration
	// Pods adds a table for pods and containers.
	Pods bool
	// Retention is the age at which rows are deleted. If it is 0, rows are kept. Unless its flag
	// is set, it does not apply to a table that Rollcall did not create and that has rows older
	// than a day.
	Retention time.Duration

	fs       *pflag.FlagSet // nil: no flags
	flagErrs func() error   // returns the errors of parsing the flags
	interval error          // the error of parsing METRICS_RESOLUTION_TIME
}

// AddFlags adds the flags of c to fs.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	c.fs = fs
	c.Interval, c.interval = seconds("METRICS_RESOLUTION_TIME")
	fs.StringVar(&c.Server.Host, "sql-host", cli.Env("DB_HOST"), "write every slot to the MariaDB or MySQL at HOST, HOST:PORT or mysql://USER@HOST:PORT/DATABASE, into the table node_metrics; off if empty; from DB_HOST")
	fs.StringVar(&c.Server.Port, "sql-port", cmp.Or(cli.Env("DB_PORT"), defaultPort), "port of --sql-host; from DB_PORT")
	fs.StringVar(&c.Server.User, "sql-user", cli.Env("DB_USER"), "user of the database; from DB_USER")
	fs.StringVar(&c.Server.PasswordFile, "sql-password-file", cli.Env("DB_PASSWORD_FILE"), "file with the password, read for each connection; from DB_PASSWORD_FILE; or set the password in DB_PASSWORD")
	fs.StringVar(&c.Server.Database, "sql-database", cmp.Or(cli.Env("DB_NAME"), defaultDatabase), "name of the database, which must exist; from DB_NAME")
	fs.StringVar(&c.Server.TLS, "sql-tls", tlsPreferred, `"preferred": encrypt if the database can, without verifying its certificate; "verify": require a valid certificate; "off"`)
	fs.StringVar(&c.Server.CAFile, "sql-tls-ca-file", "", "CA of the database's certificate, with --sql-tls=verify; the system's if empty")
	fs.BoolVar(&c.Pods, "sql-pods", false, "also write pods and containers, into the table pod_metrics")
	timetext.DurationVar(fs, &c.Interval, "sql-interval", c.Interval, "time between the rows of a node, 15s or more; every slot if 0; from METRICS_RESOLUTION_TIME, in seconds")
	timetext.DurationVar(fs, &c.Retention, "sql-retention", 30*time.Minute, "age at which rows are deleted; 0 keeps them; unless this flag is set, nothing is deleted from a table that Rollcall did not create and that has rows older than a day")
	c.flagErrs = cli.DeferErrors(fs, "sql-")
}

// seconds reads an environment variable that holds a number of seconds or a duration.
func seconds(name string) (time.Duration, error) {
	text := cli.Env(name)
	if text == "" {
		return 0, nil
	}
	d, err := timetext.ParseSeconds(text)
	if err != nil {
		return 0, fmt.Errorf("%s %q is no number of seconds", name, text)
	}
	return d, nil
}

// resolve validates the settings and returns the server that they describe.
func (c *Config) resolve() (*Server, error) {
	server, err := c.Server.resolve()
	errs := []error{err}
	if c.flagErrs != nil {
		errs = append(errs, c.flagErrs())
	}
	if c.interval != nil && !c.fs.Changed("sql-interval") {
		errs = append(errs, c.interval)
	}
	if c.Interval != 0 && c.Interval < leastInterval {
		errs = append(errs, fmt.Errorf("--sql-interval (METRICS_RESOLUTION_TIME) %v is less than %v", c.Interval, leastInterval))
	}
	if c.Retention != 0 && c.Retention < time.Minute {
		errs = append(errs, fmt.Errorf("--sql-retention %v is less than a minute; 0 keeps all rows", c.Retention))
	}
	return server, errors.Join(errs...)
}
