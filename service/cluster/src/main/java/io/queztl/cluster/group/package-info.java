/**
 * Groups of VMs. The leader decides by pure functions ({@code Autoscaler}, {@code GroupPlanner})
 * and records its decisions in the state; each node creates and deletes its own members
 * accordingly.
 */
package io.queztl.cluster.group;
