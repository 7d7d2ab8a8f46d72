package io.queztl.guests.stock;

import io.queztl.images.archive.CpioWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;

/**
 * The kernel modules of a privileged container, which container engines and VPNs need. They stay in
 * the guest's memory as files, and the script {@code root-modprobe} loads them on demand.
 */
public final class EngineModules {
    /** The drivers, as a list of {@link StockModules}. */
    public static final List<String> DRIVERS =
            List.of(
                    """
                    overlay fuse loop binfmt_misc veth bridge br_netfilter tun dummy macvlan ipvlan vxlan
                    wireguard xfrm_user nfnetlink nf_conntrack nf_conntrack_netlink nf_nat nf_log_syslog
                    nf_tables nft_compat nft_chain_nat nft_counter nft_ct nft_nat nft_masq nft_redir nft_limit
                    nft_log nft_hash nft_numgen nft_reject_ipv4 nft_reject_ipv6 nft_reject_inet nft_fib_ipv4
                    nft_fib_ipv6 nft_fib_inet ip_tables iptable_filter iptable_nat iptable_mangle iptable_raw
                    ip6_tables ip6table_filter ip6table_nat ip6table_mangle ip6table_raw ipt_REJECT
                    ip6t_REJECT ip_set ip_set_hash_ip ip_set_hash_net xt_set xt_tcpudp xt_nat xt_addrtype
                    xt_comment xt_conntrack xt_connmark xt_limit xt_mark xt_multiport xt_owner xt_physdev
                    xt_recent xt_state xt_statistic xt_CHECKSUM xt_CT xt_LOG xt_MASQUERADE xt_REDIRECT
                    xt_TCPMSS\
                    """
                            .replace('\n', ' ')
                            .split(" "));

    private EngineModules() {}

    /**
     * Adds those that the kernel has as modules to an initramfs, with their index and the script.
     *
     * @param folder {@link StockGuest#modules}
     * @param target a new folder in the archive
     */
    static void write(Path folder, CpioWriter cpio, String target) throws IOException {
        cpio.directory(target, 0755);
        Properties known = StockModules.index(folder);
        Set<String> written = new HashSet<>();
        StringBuilder index = new StringBuilder();
        for (String driver : DRIVERS) {
            List<String> files = StockModules.load(known, driver);
            if (files.isEmpty()) {
                continue;
            }
            for (String file : files) {
                if (written.add(file)) {
                    cpio.file(target + "/" + file, 0644, Files.readAllBytes(folder.resolve(file)));
                }
            }
            String modules = " " + String.join(" ", files).replace(".ko", "") + "\n";
            index.append(driver).append(modules);
            byte[] module = Files.readAllBytes(folder.resolve(files.getLast()));
            for (String alias : ModuleFile.values(module, "alias")) {
                index.append(alias).append(modules);
            }
        }
        cpio.file(target + "/index", 0644, index.toString().getBytes(StandardCharsets.US_ASCII));
        cpio.file(target + "/modprobe", 0755, StockInitramfs.resource("root-modprobe"));
    }
}
