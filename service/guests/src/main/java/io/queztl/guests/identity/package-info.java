/** What makes a persistent VM the same machine at each boot: its disks, addresses and slots. */
package io.queztl.guests.identity;
