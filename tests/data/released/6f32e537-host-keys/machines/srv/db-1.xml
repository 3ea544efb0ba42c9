<domain type='qemu'>
  <name>db-1</name>
  <uuid>c0570500-0000-4000-8000-0000000000db</uuid>
  <metadata xmlns:custos="urn:custos:libvirt:1" xmlns:custos-originals="urn:custos:libvirt:originals:1">
    <custos:keys>
      <custos:key secret="ad094268-3d90-4ddd-9725-5892cd977c77" usage="volume" provider="machines" context="machine:db-1">Q0tFSwEBCG1hY2hpbmVzACBmYzdkMDg3ZTM5ODMxYjYyYzkwNWUwOTc3MGE5ZWE1ZgIDAAAAAAAAAAAAAAAAAAD94_R-8YBLq_Joj7lBwYMmd9t9d1927WA6QkL0QhOBdQAovcfiX3gRFFXFs66tevIleIDw1fUyM2CBfjJ41zugCPVGnLm8X127dgAgwovItobIfMP7BngSY7lzw8VWqGb6A2Mp2d0Xe_ljIESS8L1pTIRiUp0kUmqO5Ioc</custos:key>
      <custos:key secret="cf2535fa-042f-4d40-90d1-9c4beace9023" usage="vtpm" provider="machines" context="machine:db-1">Q0tFSwEBCG1hY2hpbmVzACBmYzdkMDg3ZTM5ODMxYjYyYzkwNWUwOTc3MGE5ZWE1ZgIDAAAAAAAAAAAAAAAAAAD94_R-8YBLq_Joj7lBwYMmd9t9d1927WA6QkL0QhOBdQAoM07xuINN4RewksiHiWMyC9HwERLe0Jl2f89UYHk8N8qQ2p0yx0mr0wAg5aA1-4nJITdPaRfK3sI2KsY993hER8qopwY9h-XRo96KWsLDagjfZ5g7ut5qp-tp</custos:key>
    </custos:keys>
    <custos-originals:files>
      <custos-originals:file path="/srv/db-1.img" format="raw" role="disk" stamp="10971093:4096:1799431639777469048"/>
    </custos-originals:files>
  </metadata>
  <memory unit='KiB'>32768</memory>
  <currentMemory unit='KiB'>32768</currentMemory>
  <vcpu placement='static'>1</vcpu>
  <os>
    <type arch='x86_64' machine='pc-i440fx-7.2'>hvm</type>
    <boot dev='hd'/>
  </os>
  <cpu mode='custom' match='exact' check='none'>
    <model fallback='forbid'>qemu64</model>
  </cpu>
  <clock offset='utc'/>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>destroy</on_crash>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw'/>
      <source file='/srv/db-1.encrypted.img'>
        <encryption format='luks' engine='qemu'>
          <secret type='passphrase' uuid='ad094268-3d90-4ddd-9725-5892cd977c77'/>
        </encryption>
      </source>
      <target dev='vda' bus='virtio'/>
      <address type='pci' domain='0x0000' bus='0x00' slot='0x02' function='0x0'/>
    </disk>
    <controller type='usb' index='0' model='piix3-uhci'>
      <address type='pci' domain='0x0000' bus='0x00' slot='0x01' function='0x2'/>
    </controller>
    <controller type='pci' index='0' model='pci-root'/>
    <input type='mouse' bus='ps2'/>
    <input type='keyboard' bus='ps2'/>
    <tpm model='tpm-tis'>
      <backend type='emulator' version='2.0' persistent_state='yes'>
        <encryption secret='cf2535fa-042f-4d40-90d1-9c4beace9023'/>
      </backend>
    </tpm>
    <audio id='1' type='none'/>
    <memballoon model='none'/>
  </devices>
</domain>

