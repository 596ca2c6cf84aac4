<!-- Sentences of the operator. -->
<script lang="ts">
  let { lines }: { lines: string[] } = $props();
</script>

<ul class="small wrap" lang="en">
  {#each lines as line, index (index)}<li>{line}</li>{/each}
</ul>

<style>
  ul {
    padding-left: 20px;
  }
</style>
