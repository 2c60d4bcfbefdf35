// The dialog for signing in. The view stays behind it, so an expired token costs no edit.

import {session, signIn} from './client.js';
import {h, update} from './dom.js';
import {problem} from './refresh.js';

/** Resolves to 'same' if the former user signs in, 'other' for another user, and '' if the dialog is closed. */
export function askForLogin() {
  return new Promise(resolve => {
    const user = h('input', {name: 'user', autocomplete: 'username', required: true, value: session.user});
    const password = h('input', {name: 'password', type: 'password', autocomplete: 'current-password'});
    const submit = h('button.primary', 'Sign in');
    const message = h('div');
    const former = session.basic ? null : session.user;
    const onsubmit = async event => {
      event.preventDefault();
      submit.disabled = true;
      update(message, h('p.note', 'Signing in…'));
      try {
        await signIn(user.value, password.value);
        dialog.close(session.user === former ? 'same' : 'other');
      } catch (failure) {
        update(message, problem(failure, 'Without a quorum, only a user with the role root can sign in.'));
      }
      submit.disabled = false;
    };
    const dialog = h('dialog', {'aria-label': 'Sign in'}, h('form.stack', {onsubmit}, h('h1', 'Sign in'),
      h('label', 'User', user), h('label', 'Password', password), submit, message));
    dialog.addEventListener('close', () => {
      dialog.remove();
      resolve(dialog.returnValue);
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}
