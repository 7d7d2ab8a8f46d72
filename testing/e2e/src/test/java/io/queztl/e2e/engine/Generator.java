package io.queztl.e2e.engine;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;

/** Chooses steps from a seed: mostly such as suit a container's state, and now and then any. */
record Generator(Random random, Names names) {
    /** Returns the next steps, which run at once. */
    List<Step> round(Function<String, String> states) {
        if (random.nextInt(8) == 0) {
            return List.of(new ObjectSteps(random, names).any());
        }
        List<String> containers = new ArrayList<>(Names.CONTAINERS);
        Collections.shuffle(containers, random);
        List<Step> steps = new ArrayList<>();
        for (String name : containers.subList(0, 1 + random.nextInt(containers.size()))) {
            Step step = step(name, states.apply(name));
            if (step.alone() && steps.isEmpty()) {
                return List.of(step);
            }
            if (!step.alone()) {
                steps.add(step);
            }
        }
        return steps;
    }

    /** The steps that suit a container in any state. */
    List<Supplier<Step>> anywhere(String name) {
        LifeSteps life = new LifeSteps(random, names, name);
        FileSteps files = new FileSteps(random, names, name);
        return List.of(
                life::inspect,
                life::logs,
                files::copyIn,
                files::copyIn,
                files::copyOut,
                files::copyOut,
                files::export,
                files::diff,
                files::commit,
                () -> new ObjectSteps(random, names).connect(name));
    }

    /** The steps that some states refuse. */
    List<Supplier<Step>> control(String name) {
        LifeSteps life = new LifeSteps(random, names, name);
        InsideSteps inside = new InsideSteps(random, name);
        return List.of(
                life::create,
                life::start,
                life::restart,
                life::stop,
                life::kill,
                life::pause,
                life::pause,
                life::unpause,
                life::remove,
                life::race,
                life::rename,
                life::top,
                life::statistics,
                inside::exec);
    }

    private List<Supplier<Step>> running(String name) {
        LifeSteps life = new LifeSteps(random, names, name);
        FileSteps files = new FileSteps(random, names, name);
        InsideSteps inside = new InsideSteps(random, name);
        return List.of(
                inside::exec,
                inside::process,
                inside::limits,
                inside::mounts,
                inside::ownNames,
                inside::peer,
                inside::peer,
                inside::clocks,
                inside::hostEdit,
                files::write,
                files::write,
                files::write,
                files::read,
                life::signal);
    }

    /** Returns a step that brings a container nearer to a state. */
    Step toward(String goal, String name, String state) {
        LifeSteps life = new LifeSteps(random, names, name);
        return switch (state) {
            case "absent" -> life.create();
            case "paused" -> life.unpause();
            case "running" -> goal.equals("paused") ? life.pause() : life.kill();
            case "created" -> goal.equals("absent") ? life.remove() : life.start();
            default -> life.remove();
        };
    }

    private Step step(String name, String state) {
        LifeSteps life = new LifeSteps(random, names, name);
        List<Supplier<Step>> anywhere = anywhere(name);
        List<Supplier<Step>> control = control(name);
        int die = random.nextInt(10);
        List<Supplier<Step>> choices =
                switch (state) {
                    case "absent" ->
                            die < 9
                                    ? List.of(life::create)
                                    : random.nextBoolean() ? anywhere : control;
                    case "running" -> die < 6 ? running(name) : die < 8 ? anywhere : control;
                    case "paused" ->
                            die < 3 ? List.of(life::unpause) : die < 7 ? anywhere : control;
                    default ->
                            die < 5
                                    ? List.of(life::start)
                                    : die < 6
                                            ? List.of(life::remove)
                                            : die < 9 ? anywhere : control;
                };
        return Names.any(random, choices).get();
    }
}
