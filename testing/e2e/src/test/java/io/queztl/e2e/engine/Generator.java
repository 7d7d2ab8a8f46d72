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

    private Step step(String name, String state) {
        LifeSteps life = new LifeSteps(random, names, name);
        FileSteps files = new FileSteps(random, names, name);
        InsideSteps inside = new InsideSteps(random, name);
        List<Supplier<Step>> anywhere =
                List.of(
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
        List<Supplier<Step>> control =
                List.of(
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
        List<Supplier<Step>> running =
                List.of(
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
        int die = random.nextInt(10);
        List<Supplier<Step>> choices =
                switch (state) {
                    case "absent" ->
                            die < 9
                                    ? List.of(life::create)
                                    : random.nextBoolean() ? anywhere : control;
                    case "running" -> die < 6 ? running : die < 8 ? anywhere : control;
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
