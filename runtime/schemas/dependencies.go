package schemas

// CheckReferences returns an error if a new schema has too many references, or one with too long a name. Repeated
// references count each time, since all of them are stored.
func CheckReferences(references []Reference) error {
	if len(references) > maxDependencies {
		return Errorf(InvalidSchema, "The schema has %d references, and at most %d are possible",
			len(references), maxDependencies)
	}
	for _, reference := range references {
		if len(reference.Name) > MaxNameSize {
			return Errorf(InvalidSchema, "The name of the reference %.100q… has %d bytes, and at most %d are possible",
				reference.Name, len(reference.Name), MaxNameSize)
		}
	}
	return nil
}

// Dependencies returns the schemas that a schema uses. Each comes after those that it uses itself. find returns the
// schema to which a reference leads. It is called once for each reference, and no more when a limit is reached.
func Dependencies(s Schema, find func(Reference) (Schema, error)) ([]Dependency, error) {
	if len(s.References) == 0 {
		return nil, nil
	}
	c := &dependencyCollector{find: find, isDone: map[Reference]bool{}, added: map[string]string{}}
	err := c.add(s)
	return c.dependencies, err
}

type dependencyCollector struct {
	find         func(Reference) (Schema, error)
	isDone       map[Reference]bool // false while the reference is being followed
	added        map[string]string  // the text for each name
	dependencies []Dependency
	size         int // of all schemas that were found
}

func (c *dependencyCollector) add(s Schema) error {
	for _, reference := range s.References {
		switch isDone, isKnown := c.isDone[reference]; {
		case isDone:
			continue
		case isKnown:
			return Errorf(InvalidSchema, "The schema refers to itself through version %d of subject %.1000s",
				reference.Version, reference.Subject)
		}

		c.isDone[reference] = false
		if err := c.follow(reference); err != nil {
			return err
		}
		c.isDone[reference] = true
	}
	return nil
}

// follow adds the schema to which a reference leads. It counts the schema before it follows its references, since
// another registry can invent these without end.
func (c *dependencyCollector) follow(reference Reference) error {
	used, err := c.find(reference)
	if err != nil {
		return err
	}
	c.size += used.Size()
	if len(c.isDone) > maxDependencies || c.size > maxDependenciesSize {
		return Errorf(InvalidSchema, "The schema uses too many others: at most %d with %d MB together are possible",
			maxDependencies, maxDependenciesSize>>20)
	}

	if earlier, isAdded := c.added[reference.Name]; isAdded {
		if earlier != used.Text {
			return Errorf(InvalidSchema, "The name %.1000s refers to two different schemas", reference.Name)
		}
		return nil
	}

	if err := c.add(used); err != nil {
		return err
	}
	c.added[reference.Name] = used.Text
	c.dependencies = append(c.dependencies, Dependency{Name: reference.Name, Text: used.Text})
	return nil
}
