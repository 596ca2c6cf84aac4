import './styles/tokens.css';
import './styles/base.css';
import './styles/table.css';
import { mount } from 'svelte';
import App from './app/App.svelte';
import { router } from './app/router.svelte';
import { session } from './app/session.svelte';

router.start();
void session.refresh();
mount(App, { target: document.body });
