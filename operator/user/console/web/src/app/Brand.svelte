<script lang="ts">
  import logo from '../logo.svg';
</script>

<span><img src={logo} alt="" width="26" height="26" />Shardway</span>

<style>
  span {
    display: flex;
    align-items: center;
    gap: 10px;
    color: var(--text);
    font-size: 1.0625rem;
    font-weight: 650;
    letter-spacing: -0.01em;
  }
</style>
