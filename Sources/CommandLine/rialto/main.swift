import Commands

Rialto.runAsProgram()
