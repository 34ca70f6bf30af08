package simulated

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// agents returns the expected nodes whose agents run, in random order, and the others.
func (p *past) agents() (up, down []string) {
	for _, name := range p.expected.Nodes() {
		if p.nodes[name].agent != nil {
			up = append(up, name)
		} else {
			down = append(down, name)
		}
	}
	p.random.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	return up, down
}

// disturb causes one random fault. At least three agents remain.
func (p *past) disturb() {
	up, down := p.agents()
	n := p.nodes[up[0]]
	faults := []func(){
		func() { p.crash(n, p.random.IntN(2) == 0) },
		func() { p.update(n.name) },
		func() { p.stopAggregators(0) },
		func() { p.damage(n) },
		func() { p.fillDisk(n) },
		func() { p.changeResolution(n) },
		func() { p.addNode(fmt.Sprint("node-", len(p.nodes)+1)) },
		func() { p.replaceNode(n) },
		func() { p.hang(n) },
	}
	if len(up) > 3 {
		faults = append(faults, func() { p.powerOff(n.name) }, func() { p.powerOff(n.name) })
	}
	if len(down) > 0 {
		faults = append(faults, func() { p.deleteNode(down[0]) }, func() { p.deleteNode(down[0]) }, func() { p.powerOn(p.nodes[down[0]]) })
	}
	if p.harsh {
		faults = append(faults, func() { p.stopAggregators(time.Minute) }, func() { p.stepClock(n) }, p.loseClusterLog, p.wipeDisks)
	}
	faults[p.random.IntN(len(faults))]()
}

func (p *past) crash(n *node, keepDisk bool) {
	p.log(fmt.Sprint("crash, and keep the disk: ", keepDisk), n.name)
	n.restart(keepDisk)
}

func (p *past) powerOn(n *node) {
	p.log("power on", n.name)
	n.at = p.newAddress()
	n.restart(true)
}

// wipeDisks loses the data of three agents at once, and so of some node all copies.
func (p *past) wipeDisks() {
	up, _ := p.agents()
	p.log("wipe the disks", up[:3]...)
	for _, name := range up[:3] {
		p.nodes[name].kill()
	}
	for _, name := range up[:3] {
		p.nodes[name].restart(false)
	}
}

// stopAggregators stops all aggregators for a time, in which the objects go on changing.
func (p *past) stopAggregators(d time.Duration) {
	p.log(fmt.Sprint("stop all aggregators for ", d))
	for _, a := range p.all {
		a.close()
	}
	p.live(d)
	for _, a := range p.all {
		a.start()
	}
	p.wait(2 * time.Second)
}

// damage changes a byte in a file of an agent, or deletes the file. The agent then restarts.
func (p *past) damage(n *node) {
	var paths []string
	var list func(dir string)
	list = func(dir string) {
		names, _ := n.disk.List(dir)
		slices.Sort(names)
		for _, name := range names {
			path := n.disk.PathJoin(dir, name)
			if info, err := n.disk.Stat(path); err == nil && info.IsDir() {
				list(path)
			} else if err == nil && info.Size() > 0 && name != "state" {
				paths = append(paths, path)
			}
		}
	}
	n.kill()
	list([]string{"changes", "series", "copies", "cluster"}[p.random.IntN(4)])
	if len(paths) > 0 {
		path := paths[p.random.IntN(len(paths))]
		p.log("damage "+path, n.name)
		if err := corrupt(n.disk, path, p.random); err != nil {
			p.t.Fatal(err)
		}
	}
	n.start()
}

func corrupt(disk vfs.FS, path string, random *rand.Rand) error {
	info, err := disk.Stat(path)
	if err != nil || random.IntN(2) == 0 {
		return disk.Remove(path)
	}
	f, err := disk.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("damage"), int64(random.Float64()*float64(info.Size())))
	return errors.Join(err, f.Close())
}

func (p *past) fillDisk(n *node) {
	p.log("fill the disk", n.name)
	n.full.Store(true)
	p.live(90 * time.Second)
	n.full.Store(false)
	p.live(time.Minute)
}

func (p *past) changeResolution(n *node) {
	n.every = []time.Duration{5 * time.Second, resolution, time.Minute}[p.random.IntN(3)]
	p.log(fmt.Sprint("set the resolution to ", n.every), n.name)
	n.restart(true)
}

// hang lets a node's kubelet fail for a while. The node may then be replaced.
func (p *past) hang(n *node) {
	p.log("the kubelet hangs", n.name)
	n.failing(errors.New("timeout"))
	p.live(5 * time.Minute)
	p.check()
	n.failing(nil)
	if p.random.IntN(2) == 0 {
		p.powerOff(n.name)
		p.deleteNode(n.name)
		p.addNode(fmt.Sprint("node-", len(p.nodes)+1))
	}
}

// stepClock sets a node's clock wrong for a while.
func (p *past) stepClock(n *node) {
	seconds := []int64{-300, 300, 7200}[p.random.IntN(3)]
	p.log(fmt.Sprint("step the clock by ", seconds), n.name)
	n.every = resolution
	n.shift(seconds)
	n.restart(true)
	p.live(100 * time.Second)
	p.check()
	n.shift(-seconds)
	n.restart(true)
}

// replaceNode gives the name of a node to a machine of another size.
func (p *past) replaceNode(n *node) {
	p.powerOff(n.name)
	p.live(20 * time.Second)
	p.deleteNode(n.name)
	p.live(time.Duration(1+p.random.IntN(90)) * time.Second)
	p.cores = 1 + p.random.Int64N(64)
	p.addNode(n.name)
}
