/**
 * What every test has: a time limit, evidence of a failure, a record of its costs, defaults for
 * waiting, and ports. JUnit finds the extensions on the class path.
 */
@NullMarked
package io.queztl.limits;

import org.jspecify.annotations.NullMarked;
