<domain type='qemu'>
  <name>db-1</name>
  <uuid>c0570500-0000-4000-8000-0000000000db</uuid>
  <metadata xmlns:custos="urn:custos:libvirt:1">
    <custos:keys>
      <custos:key secret="8749bf53-9601-41d1-a03e-d809235ea544" usage="volume" provider="machines" context="machine:db-1">Q0tFSwEBCG1hY2hpbmVzACAyMWJlNmQwZTg5ZDRiMTZlMGEwN2Y0NzZjZDk5MTk5YQAAAAGV0LzXOyb42MSGSf794_R-8YBLq_Joj7lBwYMmd9t9d1927WA6QkL0QhOBdQAosAIZon-x649jvsJboQ0rQLN5PxOafF23oO6k2mUZ7ioPYaqIrUJNOgAgBEEEj_u8fFmaoDLy5lq9LYlZ9LgsNzwbKM98zUWdkJ8n8UOBGKbeglZK49XPuVuf</custos:key>
      <custos:key secret="f2fe046b-7af5-4955-b91c-0d1c8efd27c5" usage="vtpm" provider="machines" context="machine:db-1">Q0tFSwEBCG1hY2hpbmVzACAyMWJlNmQwZTg5ZDRiMTZlMGEwN2Y0NzZjZDk5MTk5YQAAAAFPuM9LlFUu1QAAbuj94_R-8YBLq_Joj7lBwYMmd9t9d1927WA6QkL0QhOBdQAoY4paR1QxxMbwYTnKpm6IUXK4JRF4UMF88JJ2D2IVL5fNJaNeEmyMFAAgVc5OqUU-Mf7Uij0Ap0moTX4dOVvZwMrezaf-B1q0BarsWeiPIfYfnR9qTizz3gF8</custos:key>
    </custos:keys>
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
          <secret type='passphrase' uuid='8749bf53-9601-41d1-a03e-d809235ea544'/>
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
      <backend type='emulator' version='2.0'>
        <encryption secret='f2fe046b-7af5-4955-b91c-0d1c8efd27c5'/>
      </backend>
    </tpm>
    <audio id='1' type='none'/>
    <memballoon model='none'/>
  </devices>
</domain>

