module odradek

go 1.27
