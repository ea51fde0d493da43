/** The draft of a group's name, which the header shows. An application saves it in its option `drafts`. */
export const nameField = 'name';
