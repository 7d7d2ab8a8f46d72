/** The process of one VM: takes it from a spec to an exit status. It never imports the node. */
package io.queztl.runner;
