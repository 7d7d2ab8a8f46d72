package io.queztl.cluster.raft;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.process.NettySettings;
import io.queztl.base.tls.MutualTls;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.grpc.GrpcTlsConfig;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.LeaderElection;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.RaftServerConfigKeys.Read;
import org.apache.ratis.server.RaftServerConfigKeys.Rpc;
import org.apache.ratis.server.RaftServerConfigKeys.Snapshot;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslProvider;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Configures Ratis for a small state, few changes, and a host that also runs VMs. */
final class RatisSettings {
    /** The longest entry. Ratis needs a write buffer that holds one. */
    static final int MAX_ENTRY_BYTES = 1 << 20;

    /** After this many entries of Ratis's log, it takes a snapshot and deletes older segments. */
    static final int SNAPSHOT_ENTRIES = 1024;

    /** A follower checks once in each timeout, so it notices a lost leader within two. */
    private static final int MIN_ELECTION_MILLIS = 400;

    private static final int MAX_ELECTION_MILLIS = 700;

    /** Held here, since an unreferenced logger loses its level. */
    private static final Logger RATIS = Logger.getLogger("org.apache.ratis");

    static {
        // Ratis logs a stack trace for each message to a stopped node. What matters is logged by
        // VoterDuty; logging.properties can set another level.
        if (RATIS.getLevel() == null) {
            RATIS.setLevel(Level.OFF);
        }
        // It would end the JVM if its port is taken.
        ExitUtils.disableSystemExit();
        NettySettings.apply();
    }

    private final double timeScale;

    RatisSettings(double timeScale) {
        this.timeScale = timeScale;
    }

    private TimeDuration scaled(long millis) {
        return TimeDuration.valueOf(Math.round(millis * timeScale), TimeUnit.MILLISECONDS);
    }

    /**
     * Returns the settings of a server.
     *
     * @param alone whether it is the only voter, which need not wait before it elects itself
     */
    RaftProperties properties(Path folder, NodeAddress address, boolean alone) {
        RaftProperties all = new RaftProperties();
        RaftServerConfigKeys.setStorageDir(all, List.of(folder.toFile()));
        GrpcConfigKeys.Server.setHost(all, address.host());
        GrpcConfigKeys.Server.setPort(all, address.raft().getPort());
        GrpcConfigKeys.Server.setHeartbeatChannel(all, false);
        Read.setOption(all, Read.Option.LINEARIZABLE);
        setTimes(all, alone);
        setSizes(all);
        return all;
    }

    private void setTimes(RaftProperties all, boolean alone) {
        Rpc.setTimeoutMin(all, scaled(MIN_ELECTION_MILLIS));
        Rpc.setTimeoutMax(all, scaled(MAX_ELECTION_MILLIS));
        if (alone) {
            Rpc.setFirstElectionTimeoutMin(all, TimeDuration.valueOf(20, TimeUnit.MILLISECONDS));
            Rpc.setFirstElectionTimeoutMax(all, TimeDuration.valueOf(50, TimeUnit.MILLISECONDS));
        }
        Rpc.setRequestTimeout(all, scaled(3000));
        RaftServerConfigKeys.setStagingTimeout(all, scaled(10_000));
        RaftServerConfigKeys.setSleepDeviationThreshold(all, scaled(300));
        LeaderElection.setLeaderStepDownWaitTime(all, scaled(1000));
        // By default a server closes itself after a pause of a minute, such as a suspended host's.
        RaftServerConfigKeys.setCloseThreshold(all, TimeDuration.valueOf(36_500, TimeUnit.DAYS));
        // A voter that returns must receive a heartbeat before its election timeout.
        Log.Appender.setRetryPolicy(all, "10ms,5, 200ms,2000000000");
    }

    private static void setSizes(RaftProperties all) {
        Snapshot.setAutoTriggerEnabled(all, true);
        Snapshot.setAutoTriggerThreshold(all, SNAPSHOT_ENTRIES);
        Snapshot.setRetentionFileNum(all, 2);
        Log.setPurgeUptoSnapshotIndex(all, true);
        Log.setPurgeGap(all, 1);
        Log.setPurgePreservationLogNum(all, SNAPSHOT_ENTRIES / 4);
        // An entry for each commit index would double the writes; the ledger's file has the same.
        Log.setLogMetadataEnabled(all, false);
        Log.setSegmentSizeMax(all, SizeInBytes.valueOf(MAX_ENTRY_BYTES * 2L));
        Log.setPreallocatedSize(all, SizeInBytes.valueOf("256KB"));
        Log.setSegmentCacheNumMax(all, 2);
        Log.Appender.setBufferByteLimit(all, SizeInBytes.valueOf(MAX_ENTRY_BYTES + 4096L));
        Log.setWriteBufferSize(all, SizeInBytes.valueOf(MAX_ENTRY_BYTES + 8192L));
        Log.Appender.setSnapshotChunkSizeMax(all, SizeInBytes.ONE_MB);
    }

    /** Returns the settings for mutual TLS 1.3 by the JDK. */
    static Parameters parameters(MutualTls tls) {
        Parameters parameters = new Parameters();
        GrpcConfigKeys.TLS.setConf(
                parameters,
                GrpcTlsConfig.newBuilder()
                        .setKeyManager(tls.keyManager())
                        .setTrustManager(tls.trustManager())
                        .setMutualTls(true)
                        .setSslProvider(SslProvider.JDK)
                        .setProtocols("TLSv1.3")
                        .build());
        return parameters;
    }
}
