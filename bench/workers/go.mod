module io.keptlog/workers

go 1.27
