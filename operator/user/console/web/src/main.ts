import './styles/tokens.css';
import './styles/base.css';
import './styles/table.css';
import { mount } from 'svelte';
import App from './app/App.svelte';
import { movedTo } from './app/pages';
import { router } from './app/router.svelte';
import { session } from './app/session.svelte';

const moved = movedTo(new URL(location.href));
if (moved) router.go(moved, { replace: true });
router.start();
void session.refresh();
mount(App, { target: document.body });
