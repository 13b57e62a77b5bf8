# Access logs are off.
accessLogFile: ""
