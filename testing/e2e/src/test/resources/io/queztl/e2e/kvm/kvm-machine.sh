# Runs the stock guest, an image and Debian under the KVM of this machine, and saves Debian.

# Without AVX, which guests could switch on there behind KVM's back.
kvm="--accel kvm --cpu x86-64-v2"
queztl doctor
queztl run --accel auto --cpu x86-64-v2 --stats -c 2 --exec 'uname -a; nproc'
queztl run $kvm IMAGE sh -c 'echo from the image; exit 3'
echo "status $?"

queztl run -d $kvm -p 2222:22 --name debian --agent -m 640M debian
tries=0
until queztl exec debian systemctl is-active ssh; do
    if [ $((tries += 1)) = 60 ] || [ -z "$(queztl ps -q)" ]; then
        queztl logs debian
        exit 1
    fi
done
sleep 1 | timeout 60 nc 127.0.0.1 2222 | head -n 1
cat >work <<'WORK'
n=0; v=1
while true; do
    n=$((n + 1)); v=$(((v * 1103515245 + 12345) % 2147483648))
    echo step $n $v
    sleep 0.3
done
WORK
queztl cp work debian:/root/work
queztl exec debian systemd-run -q --unit=work sh -c 'sh /root/work >/root/steps'

queztl snapshot debian under-kvm
queztl stop --force debian
