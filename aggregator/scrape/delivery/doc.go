// Package delivery sends each agent its targets, and collects what agents report about them: the status of each
// target, and the catalog of their metrics.
package delivery
