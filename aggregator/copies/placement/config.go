package placement

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/labels"
)

// maxCopies limits --copies. Each copy of a living node is a connection to its agent.
const maxCopies = 5

var errNoLabels = errors.New("--holders selects nodes by their labels, so it needs --expected-nodes=kubernetes")

// A Config holds the settings of placement. The zero value keeps no copies.
type Config struct {
	// Copies is the number of other agents that store each node's history.
	Copies int
	// Holders is a label selector for the nodes that may store the history of others. If it is
	// empty, all may.
	Holders string
}

// AddFlags adds --copies and --holders.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.IntVar(&c.Copies, "copies", 0, "number of other agents that keep a copy of each node's history, at most 5; with 0, existing copies are deleted after up to 40 minutes")
	fs.StringVar(&c.Holders, "holders", "", "label selector for the nodes whose agents may keep copies; all if empty; needs --expected-nodes=kubernetes")
}

// Validate checks the settings. Its errors name the flags.
func (c *Config) Validate() error {
	_, err := c.selector()
	if c.Copies < 0 || c.Copies > maxCopies {
		err = errors.Join(err, fmt.Errorf("--copies %d is not between 0 and %d", c.Copies, maxCopies))
	}
	return err
}

func (c *Config) selector() (labels.Selector, error) {
	s, err := labels.Parse(c.Holders)
	if err != nil {
		return nil, fmt.Errorf("--holders %q is not a label selector such as pool=system: %w", c.Holders, err)
	}
	return s, nil
}
