# What Spring Boot 4 has moved or renamed, as far as tests of the starter name it.
s/boot\.actuate\.health\./boot.health.contributor./g
s/boot\.autoconfigure\.(cache|data\.jpa|data\.redis|jdbc|session|transaction)\./boot.\1.autoconfigure./g
s/boot\.autoconfigure\.domain\./boot.persistence.autoconfigure./g
s/boot\.autoconfigure\.orm\.jpa\./boot.hibernate.autoconfigure./g
s/boot\.web\.embedded\.tomcat\.TomcatServlet/boot.tomcat.servlet.TomcatServlet/g
s/boot\.web\.embedded\.tomcat\.TomcatReactive/boot.tomcat.reactive.TomcatReactive/g
s/\b(Redis|RedisReactive|RedisRepositories|JpaRepositories)AutoConfiguration\b/Data&/g
s/\bRedis(ConnectionDetails|Properties)\b/Data&/g
s/spring\.session\.redis\./spring.session.data.redis./g
